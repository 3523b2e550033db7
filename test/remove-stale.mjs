// Removes the compiled files whose source in this folder is gone. The compiler leaves such files,
// so mocha would go on running a test that was deleted or renamed.
import {existsSync, readdirSync, rmSync} from 'node:fs';
import {join} from 'node:path';

const COMPILED_ENDING = /\.(?:js|d\.ts)(?:\.map)?$/;

const compiled = join(import.meta.dirname, '../.cache/test');

for (const file of readdirSync(compiled, {recursive: true, encoding: 'utf8'})) {
  if (!COMPILED_ENDING.test(file)) continue;
  const source = join(import.meta.dirname, file.replace(COMPILED_ENDING, '.ts'));
  if (!existsSync(source)) rmSync(join(compiled, file));
}
