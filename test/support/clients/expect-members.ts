import {expect} from 'chai';
import {readFileSync} from 'node:fs';
import {join} from 'node:path';

import {ROOT} from '../root.ts';

/**
 * A member of a client library: its path, such as `client.connector.connecting`, its `typeof`, and
 * the file in `src` that uses it. If several files use it, the main one is named.
 */
export type Member = readonly [path: string, type: string, file: string];

function typeAt(roots: object, path: string): string {
  const value = path.split('.').reduce<unknown>((owner, name) => Object(owner)[name], roots);
  return value === null ? 'null' : typeof value;
}

function* faultsOf(roots: object, [path, type, file]: Member): Generator<string, void, undefined> {
  const found = typeAt(roots, path);
  if (found !== type) yield `src/${file} needs \`${path}\` to be ${type}, but it is ${found}`;

  const name = path.split('.').findLast((part) => !/^\d+$/.test(part)) ?? path;
  if (!readFileSync(join(ROOT, 'src', file), 'utf8').includes(name)) {
    yield `src/${file} does not use \`${path}\`, so correct the list`;
  }
}

/**
 * Fails with one line for each member that is gone, and skips the entries that are `false`. Each
 * path begins with a key of `roots`.
 */
export function expectMembers(roots: object, members: readonly (Member | false)[]): void {
  const faults = members.flatMap((member) => (member ? [...faultsOf(roots, member)] : []));
  if (faults.length > 0) expect.fail(faults.join('\n'));
}
