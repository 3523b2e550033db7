// When the timeout of a call ends. A timeout that the application has set holds exactly. A default
// timeout grows by the length of a recovery pause if such a pause holds up the locker during the
// call, because an outage and the pause after it would otherwise cost the call:
//
//   call ── outage, 6 s ── pause, 10 s ── lock
//   │◀────── timeoutMs, 15 s ──────▶│
//   │◀────── maxTimeoutMs, 25 s ────────────────────────▶│
//
// The timeout grows only once, because a server that keeps crashing would pause without end.

import type {Clock} from '../common/time/clock.ts';
import {Deadline, type Grace} from '../common/time/deadline.ts';

/** How long a call may take. */
export interface Timeout {
  readonly timeoutMs: number;
  /** Takes the place of `timeoutMs` if there is a recovery pause during the call. */
  readonly maxTimeoutMs: number;
}

export class Timeouts {
  readonly #clock: Clock;
  readonly #grace: Grace;
  #pausedUntil = -Infinity;

  constructor(clock: Clock, grace: Grace) {
    this.#clock = clock;
    this.#grace = grace;
  }

  /** Notes that a recovery pause holds up a caller for `ms`. */
  paused(ms: number): void {
    this.#pausedUntil = Math.max(this.#pausedUntil, this.#clock.now() + ms);
  }

  /** Returns how long a call may take, unless a pause is still to come. */
  msOf({timeoutMs, maxTimeoutMs}: Timeout, startedAt: number): number {
    return this.#pausedUntil > startedAt ? maxTimeoutMs : timeoutMs;
  }

  endOf(timeout: Timeout, startedAt: number): number {
    return startedAt + this.msOf(timeout, startedAt);
  }

  /** Returns the timeout of a step that begins now, and may take the rest of its call's time. */
  restOf(timeout: Timeout, startedAt: number): Timeout {
    const now = this.#clock.now();
    const msUntil = (time: number): number => Math.max(1, Math.round(time - now));
    return {
      timeoutMs: msUntil(this.endOf(timeout, startedAt)),
      maxTimeoutMs: msUntil(startedAt + timeout.maxTimeoutMs),
    };
  }

  /** Returns a deadline that ends when the call gives up, also if a pause is still to come. */
  deadline(
    timeout: Timeout,
    startedAt: number,
    signals: readonly (AbortSignal | undefined)[],
    timedOut: () => Error,
  ): Deadline {
    const endsAt = this.endOf(timeout, startedAt);
    return new Deadline(endsAt - this.#clock.now(), signals, timedOut, {
      grace: this.#grace,
      addedMs: () => this.endOf(timeout, startedAt) - endsAt,
    });
  }
}
