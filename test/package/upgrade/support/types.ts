import {execFile} from 'node:child_process';
import {cp, readdir, readFile, rm, writeFile} from 'node:fs/promises';
import {join} from 'node:path';
import {promisify} from 'node:util';

import {ROOT, TODAY} from './releases.js';
import {entriesOf} from './version.js';

const COMPILER_OPTIONS = {
  target: 'ES2022',
  lib: ['ES2023', 'ESNext.Disposable'],
  module: 'nodenext',
  strict: true,
  exactOptionalPropertyTypes: true,
  noEmit: true,
  skipLibCheck: true,
  types: ['node'],
};

// Type parameters become what they extend: the compiler cannot compare conditional types that depend on them.
const ERASED = `
type Values<Module> = {[Name in keyof Module]: Value<Module[Name]>};
type Value<T> = T extends abstract new (...args: infer Args) => infer Instance
  ? new (...args: Args) => {[Name in keyof Instance]: Member<Instance[Name]>}
  : Member<T>;
type Member<T> = T extends (...args: infer Args) => infer Result ? (...args: Args) => Result : T;
`;

/**
 * Compares the public types of a released version with those of today. Returns the errors of the compiler: empty if every program
 * that names a type, an option or a member of the release still compiles.
 *
 * @param areSignaturesKept whether what is exported must also be assignable to what was exported.
 */
export async function typeErrors(release: string, areSignaturesKept: boolean): Promise<string> {
  const folder = join(release, 'types');
  await rm(folder, {recursive: true, force: true});
  const declarations = await copyDeclarations(release, join(folder, 'old'));
  await copyDeclarations(TODAY, join(folder, 'new'));
  for (const entry of await entriesOf(release)) {
    const lines = [
      `import type * as before from './old/${entry}/index.js';`,
      `import type * as now from './new/${entry}/index.js';`,
      ...(areSignaturesKept
        ? [ERASED, 'export const values = (it: Values<typeof now>): Values<typeof before> => it;']
        : []),
      ...typesIn(await readFile(join(folder, 'old', entry, 'index.d.ts'), 'utf8'))
        // Generic types are types of functions, whose members nobody names.
        .filter((name) => !new RegExp(`type ${name}<[^=>]+>`).test(declarations))
        .map((name) => {
          const missing = `Exclude<keyof before.${name}, keyof now.${name}>`;
          return `export const ${name} = (missing: {${name}: ${missing}}): {${name}: never} => missing;`;
        }),
    ];
    await writeFile(join(folder, `${entry === '' ? 'holdfast' : entry}.ts`), lines.join('\n'));
  }
  const config = {compilerOptions: COMPILER_OPTIONS, include: ['*.ts']};
  await writeFile(join(folder, 'tsconfig.json'), JSON.stringify(config));
  const args = [join(ROOT, 'node_modules/typescript/bin/tsc'), '-p', folder];
  return promisify(execFile)(process.execPath, args).then(
    ({stdout}) => stdout,
    ({stdout}: {stdout: string}) => stdout,
  );
}

/** Copies the declarations of a version without private members, which make equal classes incompatible. Returns their text. */
async function copyDeclarations(version: string, to: string): Promise<string> {
  await cp(join(version, 'dist'), to, {
    recursive: true,
    filter: (path) => !/\.(?:js|mjs|map)$/.test(path),
  });
  let all = '';
  for (const file of await readdir(to, {recursive: true})) {
    if (!/\.d\.m?ts$/.test(file)) continue;
    const text = (await readFile(join(to, file), 'utf8')).replaceAll(/^ *#private;$/gm, '');
    await writeFile(join(to, file), text);
    all += text;
  }
  return all;
}

/** The types that a module exports: their names begin with a capital letter. */
const typesIn = (module: string): readonly string[] =>
  [...module.matchAll(/^export (?:type )?\{(?<names>[^}]*)\}/gm)].flatMap(({groups}) =>
    (groups?.['names'] ?? '').split(',').flatMap((name) => /\b[A-Z]\w*$/.exec(name.trim()) ?? []),
  );
