import {execFile} from 'node:child_process';
import {fileURLToPath} from 'node:url';
import {promisify} from 'node:util';

import type {FailOver} from './fail-over.js';
import type {Tasks} from '../workers/fail-over.worker.js';

const worker = fileURLToPath(new URL('../workers/fail-over.worker.js', import.meta.url));

const run = promisify(execFile);

/** Lets masters fail in another process, whose library can be changed, and resolves to what became of the locks. */
export async function runFailOvers(tasks: Tasks): Promise<readonly FailOver[]> {
  const {stdout} = await run(process.execPath, [worker, JSON.stringify(tasks)], {
    maxBuffer: 2 ** 24,
  });
  return JSON.parse(stdout) as readonly FailOver[];
}

/** How many of the fail-overs gave a lock to a second holder. */
export const withTwoHolders = (failOvers: readonly FailOver[]): number =>
  failOvers.filter(({doubles}) => doubles > 0).length;
