// Work that no caller awaits. An error there would end the process, so it becomes a warning. The
// linter accepts no other way to leave a promise alone in the source: neither `void`, nor `then`
// with two callbacks, either of which can throw.

import {isError} from '../errors/is-error.ts';
import {warnOnce} from '../runtime/warnings.ts';

/** Lets work go on that nobody awaits. The work itself must handle the errors that it expects. */
export function inBackground(work: Promise<unknown> | undefined): void {
  work?.catch(warnOfUnexpected);
}

/**
 * Calls a function of the application whose failure must not affect a lock, such as a listener or
 * an optional method of a client. Returns undefined if the function throws.
 *
 * @param what names the function in the warning.
 */
export function callBack<Args extends unknown[], Result>(
  what: string,
  callback: (...args: Args) => Result,
  ...args: Args
): Result | undefined {
  const report = (error: unknown): void =>
    warnOf(error, `${what} has thrown an error`, 'HOLDFAST_CALLBACK');
  try {
    const result = callback(...args);
    if (result instanceof Promise) result.catch(report);
    return result;
  } catch (error) {
    report(error);
    return undefined;
  }
}

const warnOfUnexpected = (error: unknown): void =>
  warnOf(
    error,
    'A background task in holdfast has failed. Please report this, unless the error is from your Redis client',
    'HOLDFAST_UNEXPECTED',
  );

function warnOf(error: unknown, lead: string, code: string): void {
  const {message = textOf(error), stack = ''} = isError(error) ? error : {};
  warnOnce(`${lead}: ${message}`, code, stack);
}

/** Anything can be thrown, also an object that cannot be turned into a string. */
function textOf(thrown: unknown): string {
  try {
    return String(thrown);
  } catch {
    return typeof thrown;
  }
}
