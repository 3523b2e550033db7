import type * as holdfast from 'holdfast';
import {cpSync, mkdtempSync, rmSync} from 'node:fs';
import {createRequire} from 'node:module';
import {join} from 'node:path';
import {fileURLToPath} from 'node:url';

const COMPILED = fileURLToPath(new URL('../../', import.meta.url));

const require = createRequire(import.meta.url);

/** Whether a path of the compiled library is needed to run it, unlike types and source maps. */
export const isCode = (path: string): boolean => !/\.(?:ts|map)$/.test(path);

/**
 * Loads a copy of the library that has not warned of anything yet. A copy emits most warnings only
 * once, and mocha runs many files in one process, so an earlier file may have used a warning up.
 */
export function freshCopy(): typeof holdfast {
  // Node.js loads an ES module only once for each path, so the files need new paths.
  const folder = mkdtempSync(join(COMPILED, 'fresh-copy-'));
  try {
    cpSync(join(COMPILED, 'dist'), folder, {recursive: true, filter: isCode});
    return require(join(folder, 'index.js'));
  } finally {
    rmSync(folder, {recursive: true});
  }
}
