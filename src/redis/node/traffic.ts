// The one record of a server's calls: those in flight, and the latest reply. Only `Delivery` writes
// it. The timeouts, the outage and the throttle read it when they have something to decide.
//
// An attempt is in flight until the server has answered it, even if nobody waits for the reply any
// more, because the server still has to do the work.

import {OrderedList, type ListLink} from '../../common/collections/ordered-list.ts';
import type {ScriptCall} from './script-call.ts';

/** What a server had to do just after a call was sent to it. */
interface Demand {
  /** How many locks of attempts were in flight. */
  readonly load: number;
  /** How many keys all pending calls had, which include releases and the later steps of `once`. */
  readonly work: number;
}

/** The entry of one call. */
export class Flight<Call = unknown> implements Demand {
  readonly link: ListLink<Call>;
  readonly keys: number;
  /** The number of locks in its attempts. */
  readonly size: number;
  readonly load: number;
  readonly work: number;
  readonly sentAt: number;

  constructor({link, keys, size, load, work, sentAt}: Flight<Call>) {
    this.link = link;
    this.keys = keys;
    this.size = size;
    this.load = load;
    this.work = work;
    this.sentAt = sentAt;
  }
}

/** A reply to attempts. */
export interface Sample extends Demand {
  readonly tookMs: number;
}

/** `Call` is the `Delivery` of each call, which most readers of the traffic need not know. */
export class Traffic<Call = unknown> {
  /** The calls that have not ended, oldest first. */
  readonly pending: OrderedList<Call> = new OrderedList();
  /** The first key of the latest call. On a Cluster, a key is the only way to name a server. */
  latestKey = '';
  /** The number of locks in the attempts for whose reply somebody waits. */
  awaited = 0;
  /** When the server replied last, even with an error. */
  repliedAt: number = -Infinity;
  /** When the latest reply came that was no error, also to the second copy of a call. */
  executedAt: number = -Infinity;
  /** When the newest call was sent that has a reply. */
  answeredUpTo: number = -Infinity;
  /** How long the latest reply has taken. */
  latestMs = 0;
  fastestMs: number = Infinity;
  latestSample: Sample | undefined;
  #work = 0;
  /** The flights that were given up and have no reply so far, and their size. */
  readonly #abandoned = new Set<Flight>();
  #abandonedSize = 0;

  /** How many locks of attempts are in flight. */
  get load(): number {
    if (this.#abandonedSize === 0) return this.awaited;
    // The reply to an abandoned flight never comes if the client has dropped it, or if its
    // connection is gone. But a server that has answered a later call is done with the flight.
    for (const flight of this.#abandoned) {
      if (flight.sentAt >= this.answeredUpTo) break;
      this.#forget(flight);
    }
    return this.awaited + this.#abandonedSize;
  }

  /** Enters a new call. `ended` must follow, once. */
  started(delivery: Call, {firstKey, args, attempts}: ScriptCall, now: number): Flight<Call> {
    const keys = Number(args[0]);
    const link = this.pending.add(delivery);
    this.latestKey = firstKey;
    this.awaited += attempts;
    this.#work += keys;
    return new Flight({link, keys, size: attempts, load: this.load, work: this.#work, sentAt: now});
  }

  /** Notes that nobody waits for the reply to a call any more. */
  ended({link, keys, size}: Flight<Call>): void {
    this.pending.remove(link);
    this.awaited -= size;
    this.#work -= keys;
  }

  /** Notes that a call ends without a reply, although the server may still have it. */
  abandoned(flight: Flight): void {
    if (flight.size > 0) this.#abandoned.add(flight);
    this.#abandonedSize += flight.size;
  }

  /** Notes a reply, which may be an error, to the copy of a call that was sent at `sentAt`. */
  replied({size, load, work}: Flight, sentAt: number, now: number): void {
    const tookMs = now - sentAt;
    this.repliedAt = now;
    this.answeredUpTo = Math.max(this.answeredUpTo, sentAt);
    this.latestMs = tookMs;
    this.fastestMs = Math.min(this.fastestMs, tookMs);
    if (size > 0) this.latestSample = {load, work, tookMs};
  }

  executed(flight: Flight, now: number): void {
    this.executedAt = now;
    if (this.#abandonedSize > 0) this.#forget(flight);
  }

  #forget(flight: Flight): void {
    if (this.#abandoned.delete(flight)) this.#abandonedSize -= flight.size;
  }
}
