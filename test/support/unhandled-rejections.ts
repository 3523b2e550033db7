// Mocha catches unhandled rejections and ignores them, although each would end a user's process.

import {inspect} from 'node:util';

const reasons = new Set<unknown>();

const note = (reason: unknown): void => void reasons.add(reason);

function rejectIfUnexpected(warning: Error): void {
  if (Reflect.get(warning, 'code') === 'HOLDFAST_UNEXPECTED') void Promise.reject(warning);
}

/** The library only warns of a failure of its background work, but a test must fail. */
export function treatUnexpectedAsUnhandled(): void {
  process.off('warning', rejectIfUnexpected).on('warning', rejectIfUnexpected);
}

export function watchUnhandledRejections(): void {
  treatUnexpectedAsUnhandled();
  process.off('unhandledRejection', note).on('unhandledRejection', note);
}

/** Throws if a rejection has been unhandled since the last call. */
export function checkUnhandledRejections(): void {
  const all = [...reasons];
  reasons.clear();
  if (all.length === 0) return;
  // The reason is part of the message, because mocha drops `cause` when it runs files in parallel.
  throw new Error(`${all.length} rejections were not handled, first: ${inspect(all[0])}`);
}
