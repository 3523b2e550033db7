import type * as holdfast from 'holdfast';
import type * as election from 'holdfast/election';
import {statSync} from 'node:fs';
import {fileURLToPath} from 'node:url';

const ROOT = fileURLToPath(new URL('../../../', import.meta.url));

const changedAt = (path: string): number =>
  statSync(ROOT + path, {throwIfNoEntry: false})?.mtimeMs ?? 0;

const canUseBundle =
  changedAt('dist/index.js') > changedAt('.cache/src.tsbuildinfo') &&
  process.env['NODE_V8_COVERAGE'] === undefined;

/**
 * The folder of the package for the processes that tests start. It is that of the bundle, which
 * loads five times as fast as the compiled files. The compiled files are used if they are newer, as
 * after `npm run compile`, and while coverage is measured, which leaves the bundle out.
 */
export const PACKAGE: string = canUseBundle ? ROOT : `${ROOT}.cache/`;

/** Loads `holdfast` from {@link PACKAGE}, for a process that has no static import of it. */
export const loadHoldfast = (): Promise<typeof holdfast> => import(`${PACKAGE}dist/index.js`);

/** Loads `holdfast/election` in the same way. */
export const loadElection = (): Promise<typeof election> =>
  import(`${PACKAGE}dist/election/index.js`);
