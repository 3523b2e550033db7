// A stall is a time in which the event loop was blocked. This file remembers the latest stalls, so
// that an error does not blame Redis for the lost time.
//
// A stall shows as a callback that comes late, so a stopped process looks the same, and the part of
// a stall before the callback was due stays unknown. So this knowledge only explains a failure, or
// gives a call another try, and never makes a call fail.

/** A healthy event loop can be this late. */
const MIN_STALL_MS = 20;

const MAX_STALLS = 64;

/**
 * A stall counts as the only cause of a delay if Redis had less time than this outside the stall.
 */
const TIME_TO_REPLY_MS = 200;

/** What has held a request up. */
export type CauseOfDelay = 'event loop' | 'redis' | 'either';

interface Stall {
  readonly from: number;
  readonly until: number;
}

export class Stalls {
  /** The latest stalls, oldest first. They do not overlap. */
  #all: readonly Stall[] = [];

  /** Notes that a callback which was due at `dueAt` could not run before `now`. */
  note(dueAt: number, now: number): void {
    if (now - dueAt < MIN_STALL_MS) return;
    // Every timer that a stall has held up reports that stall.
    const overlapping = this.#all.find(({until}) => until >= dueAt);
    const earlier = this.#all.filter(({until}) => until < dueAt);
    const from = Math.min(dueAt, overlapping?.from ?? dueAt);
    this.#all = [...earlier, {from, until: now}].slice(-MAX_STALLS);
  }

  /** Returns why a request has got no reply from `since` until `now`. */
  causeOfDelay(since: number, now: number): CauseOfDelay {
    const delayMs = now - since;
    const lengthsMs = this.#all.map(({from, until}) => Math.max(0, until - Math.max(from, since)));
    if (lengthsMs.reduce((sum, ms) => sum + ms, 0) <= delayMs / 2) return 'redis';

    // Only the longest stall counts here, because a healthy Redis can often reply between stalls.
    const longestMs = Math.max(0, ...lengthsMs);
    return delayMs - longestMs < Math.min(longestMs, TIME_TO_REPLY_MS) ? 'event loop' : 'either';
  }
}
