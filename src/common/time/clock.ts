import {Stalls} from './stalls.ts';

/**
 * The two clocks of a machine, in milliseconds. Neither is ever compared with the clock of a
 * server.
 */
export interface Clocks {
  /**
   * Returns a time that never goes back and is never set. It may stand still while the machine is
   * suspended.
   */
  monotonic(): number;
  /** Returns the time of day, which can be set forwards and backwards. */
  wall(): number;
}

/**
 * One clock of the process. When a test installs or removes fake timers, this clock continues from
 * its last reading instead of jumping, because a jump would make all locks seem lost.
 */
class Source {
  #identity: unknown;
  #lastMs = 0;
  #offsetMs = 0;

  /**
   * Converts the reading `ms`. `identity` is the function that gave the reading, so a new identity
   * means that the clock was replaced.
   */
  read(ms: number, identity: unknown): number {
    if (identity !== this.#identity) {
      this.#offsetMs = this.#identity === undefined ? 0 : this.#lastMs - ms;
      this.#identity = identity;
    }
    this.#lastMs = ms + this.#offsetMs;
    return this.#lastMs;
  }
}

function clocksOfProcess(): Clocks {
  const timer = new Source();
  const calendar = new Source();
  return {
    monotonic() {
      // `performance` is read only once, because its getter takes almost as long as `now()`.
      const clock: {readonly now: () => number} = performance;
      return timer.read(clock.now(), clock.now);
    },
    wall: () => calendar.read(Date.now(), Date),
  };
}

// A smaller difference between the two clocks is not a step: it comes from rounding, and from the
// time between the two readings.
const STEP_MS = 5;

// A timer that is later than this was held up by a debugger or a suspension. That says nothing
// about how late the next timer will be.
const MAX_LAG_MS = 2000;

// A smaller lag is ignored, because the safety margin of every lease covers it.
const COVERED_LAG_MS = 10;

/**
 * The clock that leases are measured with. At least as much time passes on it as on either clock of
 * the machine.
 *
 * `Clock` follows the monotonic clock, and adds every forward step of the wall clock. The monotonic
 * clock may stand still while the machine is suspended, so without those steps an expired lease
 * would still seem valid afterwards. Setting the wall clock back changes nothing.
 */
export class Clock {
  readonly #clocks: Clocks;
  /** The sum of all forward steps of the wall clock that `now` has noticed. */
  steppedMs = 0;
  #aheadMs: number;
  /** How late timers have been recently, in milliseconds; 0 when that is too little to matter. */
  lagMs = 0;
  readonly stalls: Stalls = new Stalls();

  constructor(clocks: Clocks = clocksOfProcess()) {
    this.#clocks = clocks;
    // In the other order, `now` would take a pause between these two readings for a step.
    const monotonicMs = clocks.monotonic();
    this.#aheadMs = clocks.wall() - monotonicMs;
  }

  /** Returns a time without the steps of the wall clock, for a wait that must not end early. */
  monotonic(): number {
    return this.#clocks.monotonic();
  }

  now(): number {
    const monotonicMs = this.#clocks.monotonic();
    const wallMs = this.#clocks.wall();
    const stepMs = wallMs - monotonicMs - this.#aheadMs;
    if (stepMs < 0) this.#aheadMs += stepMs;
    return stepMs > STEP_MS ? this.#afterStep(wallMs) : monotonicMs + this.steppedMs;
  }

  /**
   * Checks a suspected step of the wall clock. A pause of the process between the two readings
   * looks like a step too, so the monotonic clock is read again. Only a real step leaves a
   * difference.
   */
  #afterStep(wallMs: number): number {
    const monotonicMs = this.#clocks.monotonic();
    const stepMs = wallMs - monotonicMs - this.#aheadMs;
    if (stepMs > STEP_MS) {
      this.steppedMs += stepMs;
      this.#aheadMs += stepMs;
    }
    return monotonicMs + this.steppedMs;
  }

  /** Notes how late a timer was. A large lag fades within some seconds. */
  lagged(lateMs: number): void {
    const lagMs = Math.max(Math.min(lateMs, MAX_LAG_MS), this.lagMs * 0.95);
    this.lagMs = lagMs < COVERED_LAG_MS ? 0 : lagMs;
  }
}
