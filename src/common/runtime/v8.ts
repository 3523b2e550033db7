// Two habits of V8 make a lock slow in a real service, and no warm loop shows them. Nothing here
// changes behaviour. The benchmark rows `idle` and `burst` notice if a change undoes the gain.
//
// After an idle time   V8 forgets the shape of a class when it collects the last object, and drops
//                      all optimised code that has seen that shape. So one blank object of each
//                      class on the path of a call stays in memory; see src/blanks.ts. And
//                      a `Request` has no optional field, so that all its copies have one shape.
//
// After a burst        If most objects of one literal survive a collection, V8 creates all later ones
//                      in the old generation. There even a dead object keeps its contents alive, and
//                      through one callback a whole lock. So on the path of a lock, whatever keeps a
//                      callback or a request is an object of a class, or an array from `listOf`.
//                      Literals of plain values may stay. Named arguments do no harm if
//                      the constructor copies them into fields. A getter that is made for one object is
//                      always in the old generation, so objects share their getters.

import {outsideFlows} from '../async/flow.ts';

/** Like an array literal, but V8 keeps no statistics for it. */
export const listOf = <T>(...items: T[]): T[] => items;

/**
 * Stands for any argument, so that a blank object knows no locker and no caller. Each property and
 * each result of a call is the placeholder again, and as a number it is 0.
 */
const PLACEHOLDER: unknown = new Proxy(() => {}, {
  get: (_, key) => (key === Symbol.toPrimitive ? () => 0 : PLACEHOLDER),
  apply: () => PLACEHOLDER,
});

type MakeBlanks = (placeholder: never) => readonly object[];

const blanks = new Map<MakeBlanks, readonly object[]>();

/**
 * Calls `make` once, and keeps its objects. Call this before their classes are in use, so that V8
 * does not optimise them for placeholders. A blank must start no timer, and change nothing outside.
 */
export function keepBlanks(make: MakeBlanks): void {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- it stands for every type
  blanks.getOrInsertComputed(make, () => outsideFlows(() => make(PLACEHOLDER as never)));
}
