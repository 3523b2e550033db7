// Decides whether a locker waits steadily at a master. For a rare wait, a connection would cost the
// Cluster more than the few broadcasts that it saves.

/** Waiting is steady if so many waits have counted within this time. */
const STEADY_WAITS = 6;
const STEADY_MS = 7000;

/** Waits that begin within this time count as one, so that a single burst is not steady. */
const BURST_MS = 200;

/** A wait that goes on counts again after this time. */
const LONG_WAIT_MS = 1000;

export class RecentWaits {
  /** The times of the waits that have counted, by the id of their master. */
  readonly #times = new Map<unknown, readonly number[]>();

  /** Notes a request of a waiter, and returns whether waiting at that master is steady. */
  note(masterId: unknown, now: number, isFirstRequest: boolean): boolean {
    const times = (this.#times.get(masterId) ?? []).filter((at) => now - at < STEADY_MS);
    const last = times.at(-1);
    const dueAt = last === undefined ? now : last + (isFirstRequest ? BURST_MS : LONG_WAIT_MS);
    // A long wait counts when it was due, or else a watcher, which asks seldom, would count too little.
    if (now >= dueAt) times.push(isFirstRequest ? now : dueAt);
    this.#times.set(masterId, times);
    return times.length >= STEADY_WAITS;
  }

  clear(): void {
    this.#times.clear();
  }
}
