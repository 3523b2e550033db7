import type {Entry} from './entry.js';
import type {Model} from './model.js';

/** One call of `runIfDue`. */
export interface Tick {
  readonly entry: Entry;
  readonly name: string;
  /** When the call was made, and when its window began, both half a second later than on the clock. */
  readonly time: number;
  readonly windowStart: number;
}

/** Judges `runIfDue`: no run begins after a run of the same window or of a later one. */
export class Ticks {
  readonly #model: Model;
  readonly #calls: Tick[] = [];
  readonly #runs: Tick[] = [];

  constructor(model: Model) {
    this.#model = model;
  }

  called(entry: Entry, name: string, windowMs: number): Tick {
    const time = Date.now() + 500;
    const tick = {entry, name, time, windowStart: time - (time % windowMs)};
    this.#calls.push(tick);
    return tick;
  }

  began(tick: Tick): void {
    const earlier = this.#runs.find(
      // No holder stands behind the record of a run.
      (run) =>
        takesWindow(run, tick) && !this.#model.takeovers.hasLostDataSince(run.entry.startedAt),
    );
    if (earlier !== undefined) {
      this.#model.violate('job', `${tick.entry.name} runs in the window of ${earlier.entry.name}`);
    }
    this.#runs.push(tick);
  }

  /** Whether another call so far can have taken the window of this call. */
  hasEarlierRival(tick: Tick): boolean {
    return this.#calls.some((other) => other !== tick && takesWindow(other, tick));
  }
}

const takesWindow = (one: Tick, from: Tick): boolean =>
  one.name === from.name && one.time >= from.windowStart;
