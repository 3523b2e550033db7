/** A point in time on the machine's monotonic clock and wall clock. Every thread can read both. */
export interface Moment {
  readonly monotonicMs: number;
  readonly wallMs: number;
}

/** By how much `hrtime` in this thread is known to be behind `hrtime` in the main thread. */
let behindMs = 0;

/** Reads a monotonic clock that is the same in all threads, which `performance.now()` is not. */
export const sharedNowMs = (): number => Number(process.hrtime.bigint() / 1000n) / 1000 + behindMs;

/**
 * Sets `sharedNowMs` of the worker thread forwards to a time that the main thread has read. Bun and
 * Deno need that, because their `hrtime` begins at 0 in each thread. The time is in the past, so
 * the worker thread never gets ahead, and never reports a validity that is too long.
 */
export function catchUpWith(mainThreadMs: number): void {
  behindMs += Math.max(0, mainThreadMs - sharedNowMs());
}

export const momentIn = (ms: number): Moment => ({
  monotonicMs: sharedNowMs() + ms,
  wallMs: Date.now() + ms,
});

/**
 * Returns the milliseconds until a moment, by whichever clock shows fewer. The monotonic clock
 * stops while the machine is suspended, and the wall clock can be set back, so neither is safe
 * alone.
 */
export const msUntil = ({monotonicMs, wallMs}: Moment): number =>
  Math.min(monotonicMs - sharedNowMs(), wallMs - Date.now());
