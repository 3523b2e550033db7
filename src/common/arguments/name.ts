// The rules for every name that becomes a part of a Redis key: the name of a lock, a semaphore, an
// election or a rate limit, and the prefix of a locker.
//
// A lone surrogate, such as half an emoji, is accepted, and is sent as U+FFFD. So two names that are
// cut in the middle of different emojis can have the same keys.

import {rangeError, typeError} from './check.ts';
import {warnOnce} from '../runtime/warnings.ts';

/**
 * A name is sent in several keys with every request, and Redis serves nobody else while a script
 * copies and hashes them. A name of 10 MB blocks the server for more than a second.
 */
const MAX_NAME_BYTES = 1024 * 1024;

/** With longer names, a request takes so long that it is sent again and again, and fills the heap. */
const MAX_LIST_BYTES = 8 * MAX_NAME_BYTES;

/** UTF-8 needs at most this many bytes for each unit that `String.length` counts. */
const MAX_BYTES_PER_UNIT = 3;

const BYTE_ORDER_MARK = '\uFEFF';

const TO_SEE_THE_CALL = 'To see the call, run node with --trace-warnings --stack-trace-limit=30';

/** Whether a name is long enough that it may exceed the limit, which only counting can tell. */
export const mayBeTooLong = (name: string): boolean =>
  name.length * MAX_BYTES_PER_UNIT > MAX_NAME_BYTES;

/**
 * Checks a name, and warns if the name looks like a mistake.
 *
 * @param argument is what the error message calls the name.
 * @throws {TypeError | RangeError} unless the name is a string of 1 byte to 1 MiB.
 */
export function checkName(argument: string, name: unknown): asserts name is string {
  checkTypeAndLength(argument, name);
  warnOfMistakes(name);
}

/**
 * Checks a name of `once` like {@link checkName}, but leaves the warning of a missing value to
 * {@link mayShareRun}, because such a name has another effect there.
 */
export function checkNameOfOnce(argument: string, name: unknown): asserts name is string {
  checkTypeAndLength(argument, name);
  warnOfUntrimmed(name);
}

/** Checks the beginning of names like {@link checkName}, but accepts an empty string. */
export function checkPrefix(argument: string, prefix: unknown): asserts prefix is string {
  if (typeof prefix !== 'string') throw typeError(argument, 'a string', prefix);
  if (mayBeTooLong(prefix)) checkLength(argument, prefix);
  warnOfMistakes(prefix);
}

/**
 * Warns of a name or a prefix that seems to come from a file without being trimmed, or from a
 * template with a wrong value. Any text is a valid name of a lock, so such a name cannot be refused. The
 * warnings leave out the name, which may be personal data, and so each appears only once.
 */
export function warnOfMistakes(name: string): void {
  warnOfUntrimmed(name);
  // "null" gets no warning, because a name that is made with `JSON.stringify` has it on purpose.
  if (name.includes('undefined')) warnOfWrongValue('"undefined"');
  if (name.includes('[object ')) warnOfWrongValue('"[object …]"');
}

/**
 * What a template makes of a missing or wrong value, at the end of a part of a name. The pattern
 * spares `undefined-behaviour` and a quoted `"undefined"`. `null` must be a whole part, because
 * JSON, filters such as `is.null` and titles have that word on purpose.
 */
const WRONG_VALUE =
  /(?<![\p{L}\p{N} ])(?:undefined|NaN)(?=$|[:/|&}@])|(?<=^|[:/={])(?<!":)null(?=$|[:/&}])|\[object \w+\]/u;

/**
 * The same between any separators, or without any, except for a field of JSON that is `null`. A correct name can
 * match, so this pattern must only cost time. `NaN` is short enough to occur within random IDs.
 */
const POSSIBLY_WRONG_VALUE =
  /undefined|\[object |(?<![\p{L}\p{N}])NaN(?![\p{L}\p{N}])|(?<!":)null(?![\p{L}\p{N}])/u;

/**
 * Whether the callers of `once` with this name may get each other's result. If the name may lack a
 * value, they can be unrelated, and the process gets one warning for all such names.
 */
export function mayShareRun(name: string): boolean {
  if (!POSSIBLY_WRONG_VALUE.test(name)) return true;
  warnOnce(
    'A name of `once` contains undefined, null, NaN or [object …], which may stand for a missing value. Under such a name, each caller runs its own function, and no result is kept. Supply the missing value. If the name is right as it is, use a hash of it',
    'HOLDFAST_NAME',
    TO_SEE_THE_CALL,
  );
  return false;
}

/**
 * Checks the name of a job, under which callers skip their work. A lock
 * is spared: its callers only wait needlessly, and a new name would not exclude the old one.
 *
 * @throws {RangeError} if the name comes from a template with a missing or wrong value.
 */
export function checkNameOfRun(name: string): void {
  const [wrong] = WRONG_VALUE.exec(name) ?? [];
  if (wrong === undefined) return;
  throw new RangeError(
    `Expected a name without "${wrong}", because unrelated callers would share one run. Find out why that value is missing or wrong. Write \`\${value ?? 'none'}\` only if all callers without the value may share one run`,
  );
}

/** Whether valid names are too long to be locked together. */
export function areTooLongTogether(names: readonly string[]): boolean {
  const length = names.reduce((sum, name) => sum + name.length, 0);
  if (length * MAX_BYTES_PER_UNIT <= MAX_LIST_BYTES) return false;
  return (
    length > MAX_LIST_BYTES || new TextEncoder().encode(names.join('')).length > MAX_LIST_BYTES
  );
}

function checkTypeAndLength(argument: string, name: unknown): asserts name is string {
  if (typeof name !== 'string') throw typeError(argument, 'a name', name);
  if (name === '') throw rangeError(argument, 'a name', name);
  if (mayBeTooLong(name)) checkLength(argument, name);
}

function checkLength(argument: string, name: string): void {
  // Encoding would copy the whole name, which can have hundreds of megabytes.
  const isFarTooLong = name.length > MAX_NAME_BYTES;
  const length = isFarTooLong ? name.length : new TextEncoder().encode(name).length;
  if (length <= MAX_NAME_BYTES) return;
  throw new RangeError(
    `Expected \`${argument}\` to have at most ${MAX_NAME_BYTES} bytes (1 MiB), got ${length} ${isFarTooLong ? 'characters' : 'bytes'}. Use a hash of the text instead`,
  );
}

function warnOfUntrimmed(name: string): void {
  if (name.endsWith('\r') || name.endsWith('\n')) warnOfInvisible('ends with a line break');
  if (name.startsWith(BYTE_ORDER_MARK)) warnOfInvisible('begins with a byte order mark');
}

function warnOfInvisible(problem: string): void {
  warnOnce(
    `A name or key prefix ${problem}, so it does not exclude processes that use the same text without that character. If the text comes from a file, trim it`,
    'HOLDFAST_NAME',
  );
}

function warnOfWrongValue(text: string): void {
  warnOnce(
    `A name or key prefix contains ${text}. If that text stands for a missing or wrong value, unrelated callers share one lock or limit`,
    'HOLDFAST_NAME',
    TO_SEE_THE_CALL,
  );
}
