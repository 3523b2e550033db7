import type * as holdfast from 'holdfast';
import {createRequire} from 'node:module';
import {dirname, sep} from 'node:path';

// From the root of the project, `holdfast` is the published bundle. The bundle is CommonJS, which
// can be loaded anew. The ES modules that tests import cannot.
const require = createRequire(new URL('../../../package.json', import.meta.url));

/**
 * Loads a copy of the library that has not warned of anything yet. A copy emits most warnings only
 * once, and mocha runs many files in one process, so an earlier file may have used a warning up.
 */
export function freshCopy(): typeof holdfast {
  const folder = dirname(require.resolve('holdfast')) + sep;
  const loaded = Object.entries(require.cache).filter(([path]) => path.startsWith(folder));
  for (const [path] of loaded) Reflect.deleteProperty(require.cache, path);
  try {
    return require('holdfast');
  } finally {
    Object.assign(require.cache, Object.fromEntries(loaded));
  }
}
