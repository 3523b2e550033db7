// What an election needs of its locker beyond the public API. A bundler can give the election and
// the locker different copies of holdfast, so the key is a global symbol.

import type {CauseOfDelay} from '../common/time/stalls.ts';

export const TERM_HOST: unique symbol = Symbol.for('holdfast.termHost');

/** A term as one of the running sections of its locker. */
export interface TermSection {
  /** Calls `work` inside the section, where it may acquire locks while the locker closes. */
  enter<T>(work: () => T): T;
  end(): void;
}

export interface TermHost<Lock, LockInfo = unknown> {
  /** Aborts when the locker begins to close. */
  readonly closing: AbortSignal;
  /** Makes `close` wait for a term. */
  beginSection(lock: Lock): TermSection;
  /** Returns why a lock has expired or is about to, or undefined if it was lost in another way. */
  causeOfDelay(lock: Lock): CauseOfDelay | undefined;
  /** Like `locker.watch`, but tries again while Redis is unavailable. */
  watchThroughOutages(name: string, signal: AbortSignal): AsyncGenerator<LockInfo, void, undefined>;
}
