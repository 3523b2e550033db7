// Times in milliseconds, as the application passes them. A time that is computed often has a
// fraction, such as `deadline - performance.now()`. Redis and the scripts take only whole numbers.

import {rangeError, typeError} from './check.ts';

/** Rounds a time. A time above 0 stays so, because 0 can have a meaning of its own. */
export const rounded = (ms: number): number => (ms > 0 ? Math.max(1, Math.round(ms)) : ms);

/** Returns what to do if a value is a `Temporal.Duration`, also one of a polyfill. */
export const adviceForDuration = (value: unknown): string | undefined =>
  Object.prototype.toString.call(value) === '[object Temporal.Duration]'
    ? "Pass `duration.total('milliseconds')`"
    : undefined;

/** Returns the error for a value that is no time as `expected` describes it. */
export function timeError(name: string, expected: string, got: unknown, advice?: string): Error {
  const toError = typeof got === 'number' ? rangeError : typeError;
  return toError(
    name,
    `a number of milliseconds${expected}`,
    got,
    adviceForDuration(got) ?? advice,
  );
}

/**
 * Returns a time in whole milliseconds, from `min` to `max`. `Infinity` is allowed if it is `max`.
 *
 * @throws {TypeError | RangeError}
 */
export function msOf(
  name: string,
  value: unknown,
  min: number,
  max: number,
  advice?: string,
): number {
  const ms = typeof value === 'number' ? rounded(value) : NaN;
  if (ms >= min && ms <= max && (Number.isSafeInteger(ms) || ms === Infinity)) return ms;
  const upTo = max === Infinity ? ', or Infinity' : ` to ${max}`;
  throw timeError(name, ` from ${min}${upTo}`, value, advice);
}
