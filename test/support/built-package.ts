import type * as holdfast from 'holdfast';
import type * as election from 'holdfast/election';
import {fileURLToPath} from 'node:url';

const ROOT = fileURLToPath(new URL('../../../', import.meta.url));

/**
 * The folder of the package for the processes that tests start. They use the bundle, which loads
 * five times as fast as the compiled files, unless coverage is measured, which leaves the bundle out.
 */
export const PACKAGE: string =
  process.env['NODE_V8_COVERAGE'] === undefined ? ROOT : `${ROOT}.cache/`;

/** Loads `holdfast` from {@link PACKAGE}, for a process that has no static import of it. */
export const loadHoldfast = (): Promise<typeof holdfast> => import(`${PACKAGE}dist/index.js`);

/** Loads `holdfast/election` in the same way. */
export const loadElection = (): Promise<typeof election> =>
  import(`${PACKAGE}dist/election/index.js`);
