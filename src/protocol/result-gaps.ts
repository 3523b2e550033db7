// The copy of an instance in a result of `once` has only the fields of the instance's JSON. A
// property that this JSON lacks is a gap, and what the copy does there depends on the instance:
//
//   on the instance, the property is    on the copy, it
//   undefined                           is undefined
//   an object without data              is a read-only empty object, so that `user.address.city` works
//   anything else, or unknown           is lost: reading it throws
//
// Only the name of a lost property is stored, because its value may be a password.

import {gettersOf, isEmptyObject, isObject, isPlain, originalOf} from './result-originals.ts';

export interface Gaps {
  readonly lost: readonly string[];
  /** An empty object under each name; undefined if there is none. */
  readonly empty?: object | undefined;
}

/** Returns the names of the getters of a value that a copy with these fields lacks. */
export function lostGetters(value: object, fields: object): readonly string[] {
  const getters = gettersOf(value);
  return getters.length === 0 ? getters : getters.filter((name) => !Object.hasOwn(fields, name));
}

/** Finds the gaps during one walk over a result. The walk has to visit an object before its fields. */
export class GapFinder {
  /**
   * The `toJSON` of a row also turns the rows inside it into plain objects. This map leads from
   * such a plain object back to its row.
   */
  readonly #sources = new Map<object, object>();

  /**
   * Returns the gaps of a value; undefined if it has none.
   *
   * @param json is what the value's `toJSON` has returned, or else the value itself.
   */
  gapsOf(value: object, json: object): Gaps | undefined {
    const source = this.#sources.get(value) ?? value;
    if (isPlain(source)) return undefined;
    const gaps = source === json ? {lost: lostGetters(source, json)} : this.#compare(source, json);
    return gaps.lost.length > 0 || gaps.empty !== undefined ? gaps : undefined;
  }

  #compare(source: object, json: object): Gaps {
    const original = originalOf(source);
    for (const [name, field] of Object.entries(json)) {
      if (isObject(field)) this.#noteSource(field, original.read(name));
    }

    const lost: string[] = [];
    let empty: Record<string, object> | undefined;
    for (const name of original.names) {
      const value = Object.hasOwn(json, name) ? undefined : original.read(name);
      if (isEmptyObject(value)) {
        empty ??= {};
        empty[name] = {};
        this.#noteSource(empty[name], value);
      } else if (value !== undefined) lost.push(name);
    }
    return {lost, empty};
  }

  #noteSource(json: unknown, source: unknown): void {
    if (!isObject(json) || !isObject(source) || json === source) return;
    if (Array.isArray(json)) {
      // If `toJSON` has left items out, the indexes no longer match.
      if (!Array.isArray(source) || source.length !== json.length) return;
      for (const [index, item] of json.entries()) this.#noteSource(item, source[index]);
      return;
    }
    // Bytes and maps are no rows. Mongoose reads `length` when it turns JSON back into bytes.
    if (isPlain(json) && !(Symbol.iterator in source)) this.#sources.set(json, source);
  }
}

/** Gives a copy the properties that its JSON lacks, and returns it. */
export function withGaps(copy: object, {lost, empty = {}}: Gaps): object {
  for (const name of lost) {
    // `undefined` would pass for an answer.
    defineGap(copy, name, () => {
      throw new TypeError(
        `Expected no use of the getter \`${name}\`, because \`once\` returns a copy without its class. Return plain data, or restore the class with \`parse\``,
      );
    });
  }
  for (const [name, object] of Object.entries(empty)) {
    // The copy's JSON would lack a change inside the object. `Object.freeze` would drop that change
    // in silence outside of strict mode.
    const set = (): never => {
      throw new TypeError(
        `Expected no change inside \`${name}\`, which is unset in this result of \`once\`. Assign a new object to \`${name}\` instead`,
      );
    };
    const readOnly = new Proxy(object, {set});
    defineGap(copy, name, () => readOnly);
  }
  return copy;
}

/**
 * A gap is not enumerable until the application assigns to it. Otherwise writing the copy back to
 * the database would erase what the row has there.
 */
function defineGap(copy: object, name: string, get: () => unknown): void {
  Object.defineProperty(copy, name, {
    configurable: true,
    get,
    set(this: object, value: unknown) {
      Object.defineProperty(this, name, {value, writable: true, enumerable: true});
    },
  });
}
