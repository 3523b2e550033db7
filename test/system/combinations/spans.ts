/** How much time passes in a program. Only the virtual world can afford more than seconds. */
export type Span = 'seconds' | 'minutes' | 'hours';

/** The times in milliseconds from which the calls of a program choose. */
export interface Times {
  /** When calls begin, apart from those at 0. */
  readonly moments: readonly number[];
  readonly holdMs: readonly number[];
  readonly ttlMs: readonly number[];
  readonly timeoutMs: readonly number[];
  readonly holdAtLeastMs: readonly number[];
  readonly maxHoldMs: readonly number[];
  /** How long a detached lock waits to be adopted. */
  readonly detachedMs: number;
  readonly adoptAfterMs: readonly number[];
  readonly watchMs: readonly number[];
  readonly resignGraceMs: readonly number[];
  /** A program that takes longer is stuck. */
  readonly maxRunMs: number;
}

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;

// A program costs as much as it sends. So the longer a lock is held, the longer is its TTL, and
// nobody waits or watches for hours, because a waiter asks Redis three times a second. The keys
// that describe a holder live for a minute or for twice the TTL, and most holders outlive both.
// Some moments are just before the end of a hold, so that a fault meets the release.
export const TIMES: Readonly<Record<Span, Times>> = {
  seconds: {
    moments: [1, 2, 5, 20, 60, 150, 400, 1100],
    holdMs: [0, 0, 1, 5, 30, 200, 1500],
    ttlMs: [1000, 1000, 1000, 3000, 10_000],
    timeoutMs: [20, 400, 20_000, 20_000],
    holdAtLeastMs: [50, 500],
    maxHoldMs: [20, 400],
    detachedMs: 5000,
    adoptAfterMs: [0, 0, 1, 5, 30],
    watchMs: [50, 70],
    resignGraceMs: [50, 1000],
    maxRunMs: 15 * MINUTE,
  },
  minutes: {
    moments: [20, 1100, 62_000, 65_000, 69_990, 125_000],
    holdMs: [0, 70_000, 70_000, 140_000],
    ttlMs: [10_000, 20_000, 45_000],
    timeoutMs: [20, 400, 400, 68_000],
    holdAtLeastMs: [100_000, 5 * MINUTE],
    maxHoldMs: [400, 66_000],
    detachedMs: 5 * MINUTE,
    adoptAfterMs: [0, 130_000],
    watchMs: [50, 70, 70, 70, 68_000],
    resignGraceMs: [1000, 20_000, 2 * MINUTE],
    maxRunMs: HOUR,
  },
  hours: {
    moments: [1100, 11 * MINUTE, 25 * MINUTE - 10, 50 * MINUTE, 3 * HOUR, 23 * HOUR],
    holdMs: [0, 0, 25 * MINUTE, 65 * MINUTE],
    ttlMs: [5 * MINUTE, 20 * MINUTE],
    timeoutMs: [20, 400],
    holdAtLeastMs: [HOUR, 24 * HOUR],
    maxHoldMs: [400, 20 * MINUTE],
    detachedMs: 25 * HOUR,
    adoptAfterMs: [4 * HOUR, 24 * HOUR],
    watchMs: [50, 70],
    resignGraceMs: [20_000, HOUR],
    maxRunMs: 100 * HOUR,
  },
};
