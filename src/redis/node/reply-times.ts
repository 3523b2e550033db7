/** What a server had to do when attempts had been sent to it. */
export interface Demand {
  /** How many locks of attempts were in flight. */
  readonly load: number;
  /** How many keys all pending calls had, which include releases and the later steps of `once`. */
  readonly work: number;
}

/** A reply to attempts. */
export interface Sample extends Demand {
  readonly tookMs: number;
}

/** When one server has replied to which calls. Tells a busy server from a dead connection. */
export class ReplyTimes {
  #repliedAt = -Infinity;
  #executedAt = -Infinity;
  #answeredUpTo = -Infinity;
  #latestMs = 0;
  #fastestMs = Infinity;
  #latestSample: Sample | undefined;

  /** When the server replied last, even with an error; -Infinity before its first reply. */
  get repliedAt(): number {
    return this.#repliedAt;
  }

  /** When the latest reply came that was no error. */
  get executedAt(): number {
    return this.#executedAt;
  }

  /** When the newest call was sent that has a reply. */
  get answeredUpTo(): number {
    return this.#answeredUpTo;
  }

  /** How long the latest reply has taken. */
  get latestMs(): number {
    return this.#latestMs;
  }

  /** How long the fastest reply has taken; Infinity before the first reply. */
  get fastestMs(): number {
    return this.#fastestMs;
  }

  get latestSample(): Sample | undefined {
    return this.#latestSample;
  }

  /** Notes a reply, which may be an error. Only a call with attempts has a `demand`. */
  replied(sentAt: number, now: number, demand: Demand | undefined): void {
    const tookMs = now - sentAt;
    this.#repliedAt = now;
    this.#answeredUpTo = Math.max(this.#answeredUpTo, sentAt);
    this.#latestMs = tookMs;
    this.#fastestMs = Math.min(this.#fastestMs, tookMs);
    if (demand !== undefined) this.#latestSample = {load: demand.load, work: demand.work, tookMs};
  }

  /** Notes a reply that is no error, also to the second copy of a call. */
  executed(now: number): void {
    this.#executedAt = now;
  }

  /**
   * Whether a call is only waiting for its turn: the server has replied after the time `since`, and
   * only to calls that are not much newer. Calls that were sent up to `toleranceMs` later may have
   * replies, because a pool or an HTTP client does not keep the order exactly.
   */
  isQueued(sentAt: number, since: number, toleranceMs: number): boolean {
    return this.#repliedAt > since && this.#answeredUpTo <= sentAt + toleranceMs;
  }
}
