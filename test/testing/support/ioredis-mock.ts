import {installTool} from '../../support/tools.ts';

/** The newest version comes first. */
export const MOCK_VERSIONS = ['9.0.0', '8.13.1'] as const;

/** Resolves to a `node_modules` with ioredis-mock and ioredis. */
export const installMock = (version: string = MOCK_VERSIONS[0]): Promise<string> =>
  installTool(`ioredis-mock@${version}`);
