import {onAbort} from '../common/deadline.js';
import {MAX_TIMER_MS, unref} from '../common/runtime.js';
import type {Lease} from '../lease/lease.js';
import type {Quorum} from '../lease/quorum.js';
import type {Vote} from '../lease/vote.js';

/**
 * The lock of a job whose release Redis has not confirmed. That release is repeated in the
 * background, but with pauses, in which the next tick would take the lock for a run that goes on.
 */
export class Leftover {
  /** Resolves when the lock is released or must have expired, or when the locker closes. */
  readonly gone: Promise<void>;
  readonly #lease: Lease;
  readonly #quorum: Quorum;
  #end!: () => void;

  constructor(lease: Lease, quorum: Quorum, closing: AbortSignal) {
    this.#lease = lease;
    this.#quorum = quorum;
    this.gone = new Promise((resolve) => {
      this.#end = () => {
        clearTimeout(timer);
        stopListening();
        resolve();
      };
      const timer = setTimeout(this.#end, Math.min(lease.claim.maxKeysMs, MAX_TIMER_MS));
      const stopListening = onAbort(closing, this.#end);
      unref(timer);
    });
    if (closing.aborted) this.#end();
  }

  /** Sends the release again. @throws {QuorumError} */
  async release(): Promise<void> {
    const vote = await new Promise<Vote>((onDecided) => this.#lease.release({onDecided}));
    if (vote.outcome === 'failed') throw this.#quorum.error(vote, this.#lease.names);
    this.#end();
  }
}
