// Checks of arguments that all parts share. Their errors name the argument and say what was
// expected. They leave out the text of a string, which may be a secret, except for a single word in
// the place of a keyword.

import {editDistance} from './edit-distance.ts';
import {warnOnce} from '../runtime/warnings.ts';

/**
 * Describes a value for an error message. Never returns the text of a string, which may be a
 * secret.
 */
export function kindOf(value: unknown): string {
  if (value === null || value === undefined || typeof value === 'boolean') return String(value);
  if (typeof value === 'number') return String(value);
  if (typeof value === 'string') return value === '' ? 'an empty string' : 'a string';
  if (value instanceof Promise) return 'a promise';
  if (Array.isArray(value)) return value.length === 0 ? 'an empty array' : 'an array';
  return typeof value === 'object' ? 'an object' : `a ${typeof value}`;
}

const message = (name: string, expected: string, got: unknown, advice = ''): string =>
  `Expected \`${name}\` to be ${expected}, got ${kindOf(got)}${advice && `. ${advice}`}`;

/**
 * Returns the error for a value of the wrong type. `advice` is a sentence about what to do instead.
 */
export const typeError = (
  name: string,
  expected: string,
  got: unknown,
  advice?: string,
): TypeError => new TypeError(message(name, expected, got, advice));

/** Returns the error for a value that is none of a few keywords. It quotes a misspelled keyword. */
export function keywordError(name: string, expected: string, got: unknown): TypeError {
  const isWord = typeof got === 'string' && /^[a-z:]{1,20}$/i.test(got);
  if (!isWord) return typeError(name, expected, got);
  return new TypeError(`Expected \`${name}\` to be ${expected}, got "${got}"`);
}

/** Returns the error for a value that is out of range. */
export const rangeError = (
  name: string,
  expected: string,
  got: unknown,
  advice?: string,
): RangeError => new RangeError(message(name, expected, got, advice));

/** Checks that a value is a whole number from `min` to `max`. */
export function checkWhole(
  name: string,
  value: unknown,
  min: number,
  max: number,
): asserts value is number {
  if (typeof value === 'number' && Number.isInteger(value) && value >= min && value <= max) return;
  const expected = `a whole number from ${min} to ${max}`;
  throw (typeof value === 'number' ? rangeError : typeError)(name, expected, value);
}

/** Checks the length of a text. The error tells it in place of the text. See {@link typeError}. */
export function checkText(
  name: string,
  value: unknown,
  min: number,
  max: number,
  unit: 'bytes' | 'characters',
): asserts value is string {
  const expected = `a string of ${min} to ${max} ${unit}`;
  if (typeof value !== 'string') throw typeError(name, expected, value);
  const {length} = unit === 'bytes' ? new TextEncoder().encode(value) : value;
  if (length >= min && length <= max) return;
  throw new RangeError(`Expected \`${name}\` to be ${expected}, got ${length} ${unit}`);
}

/** The names of the options of a type. The compiler finds one that is missing or misspelled. */
export type OptionNames<Options> = Readonly<Record<keyof Options, unknown>>;

/** Checks that a value is an object with known properties only. */
export function checkOptions<Options>(value: unknown, known: OptionNames<Options>): void {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) {
    throw typeError('options', 'an object', value);
  }
  // A signal has no properties of its own, so it would pass for an empty object.
  if ('aborted' in value && 'addEventListener' in value) {
    const advice = 'signal' in known ? 'Pass `{signal}` instead' : 'This call takes no signal';
    throw new TypeError(`Expected \`options\` to be an object, got an AbortSignal. ${advice}`);
  }
  for (const name of Object.keys(value)) {
    if (!Object.hasOwn(known, name)) throw new TypeError(unknownOption(name, known));
  }
}

/** Warns of unknown options, for functions whose callers rely on them being accepted. */
export function warnOfUnknownOptions(caller: string, options: object, known: object): void {
  for (const name of Object.keys(options)) {
    if (Object.hasOwn(known, name)) continue;
    warnOnce(`${caller} ignores an option. ${unknownOption(name, known)}`, 'HOLDFAST_OPTION');
  }
}

function unknownOption(name: string, known: object): string {
  const names = Object.keys(known);
  const similar = closest(name, names);
  const hint = similar === undefined ? '.' : `, did you mean \`${similar}\`?`;
  return `Unknown option \`${name}\`${hint} The options are ${names.join(', ')}`;
}

/** Returns the known name that is most like `name`, if the two differ by a few letters only. */
function closest(name: string, known: readonly string[]): string | undefined {
  const from = (other: string): number => editDistance(name.toLowerCase(), other.toLowerCase());
  return known.filter((other) => from(other) <= 3).toSorted((a, b) => from(a) - from(b))[0];
}

/** Refuses a value that is no function. `order` says which argument must be the function. */
export function checkFunction(name: string, value: unknown, order?: string): void {
  if (typeof value === 'function') return;
  const wasCalled = 'then' in Object(value);
  const advice = wasCalled ? 'Pass the function itself, and do not call it' : order;
  throw typeError(name, 'a function', value, advice);
}

/**
 * Checks a function that does work while a lock is held.
 *
 * @param order says where the function belongs among the arguments.
 * @throws {TypeError} also for a generator function: a call only creates it.
 */
export function checkWork(name: string, value: unknown, order?: string): void {
  checkFunction(name, value, order);
  if (/Generator/.test(Object.prototype.toString.call(value))) throw notDone(name);
}

/**
 * Checks what such a function has returned.
 *
 * @throws {TypeError} when it is an Observable or an iterator whose code has yet to run. A Subject,
 *   and the iterators of arrays, maps and sets have their data.
 */
export function checkDone(name: string, result: unknown): void {
  if (typeof result !== 'object' || result === null) return;
  const isIterator = 'next' in result && typeof result.next === 'function';
  if (!isIterator && ['subscribe', 'pipe'].every((method) => hasMethod(result, method))) {
    throw new TypeError(
      `Expected \`${name}\` to be done when it returns, got an Observable, which would run without the lock. Await it inside \`${name}\`, as with \`lastValueFrom\` of RxJS`,
    );
  }
  if (!isIterator || !(Symbol.iterator in result || Symbol.asyncIterator in result)) return;
  if (!Object.prototype.toString.call(result).endsWith(' Iterator]')) throw notDone(name);
}

const hasMethod = (value: object, name: string): boolean =>
  name in value && typeof Reflect.get(value, name) === 'function';

const notDone = (name: string): TypeError =>
  new TypeError(
    `Expected \`${name}\` to be done when it returns, got a generator, which would run without the lock. Iterate inside \`${name}\``,
  );
