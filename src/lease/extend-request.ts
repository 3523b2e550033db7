// This request asks all nodes to prolong a lock together with its fencing counter, and reports
// exactly one vote.
//
// A Cluster that moves a hash slot can have the lock on one server and the counter on another. It
// then refuses a script that needs both, but the lock must not be lost for the sake of its counter.
// So a second request extends the lock alone, and the first vote that has an answer counts:
//
//   lock and counter ──┬── granted, denied or failed ─────────────────────────▶ reported
//                      └── TRYAGAIN, or a Cluster is slow ──▶ the lock alone ──▶ reported
//
// A slow reply is a reason too, because ioredis hides TRYAGAIN for a second or two while it sends
// the script again and again.

import type {Mode} from '../modes/mode.ts';
import {
  extending,
  extendingAndLookingForThief,
  extendingWithoutCounter,
} from '../modes/operations.ts';
import type {Ttls} from '../redis/requests/lock-script.ts';
import {isMovingSlot} from '../redis/requests/while-moving.ts';
import type {Claim} from './claim.ts';
import type {Quorum} from './quorum.ts';
import type {Rules, Vote, VoteListener} from './vote.ts';

interface ExtendedLease {
  readonly mode: Mode;
  readonly claim: Claim;
  readonly quorum: Quorum;
}

export interface ExtendRequestOptions {
  /** Whether the reply has to say that a thief waits, in place of a notification. */
  readonly looksForThief: boolean;
  /** Returns the rules for a request that is sent now. */
  readonly rules: () => Rules;
  readonly decided: (vote: Vote) => void;
  readonly repliedLate: (vote: Vote, node: number) => void;
}

export class ExtendRequest implements VoteListener {
  readonly #lease: ExtendedLease;
  readonly #ttls: Ttls;
  readonly #options: ExtendRequestOptions;
  #openVotes = 0;
  #hasLeftOutCounter = false;
  #isReported = false;

  constructor(lease: ExtendedLease, ttls: Ttls, options: ExtendRequestOptions) {
    this.#lease = lease;
    this.#ttls = ttls;
    this.#options = options;
  }

  send(): void {
    const lease = this.#lease;
    this.#openVotes += 1;
    const operationOf = this.#options.looksForThief ? extendingAndLookingForThief : extending;
    lease.claim.ask(operationOf(lease.mode, this.#ttls), this.#options.rules(), this);
  }

  delayed(): void {
    if (this.#lease.quorum.nodes.isCluster) this.#sendWithoutCounter();
  }

  decided(vote: Vote): void {
    this.#openVotes -= 1;
    const hasFailed = vote.outcome === 'failed';
    if (hasFailed && vote.replies.some(isMovingSlot)) this.#sendWithoutCounter();
    if (this.#isReported || (hasFailed && this.#openVotes > 0)) return;
    this.#isReported = true;
    this.#options.decided(vote);
  }

  repliedLate(vote: Vote, node: number): void {
    this.#options.repliedLate(vote, node);
  }

  #sendWithoutCounter(): void {
    const lease = this.#lease;
    if (this.#hasLeftOutCounter || this.#isReported || lease.claim.isReleased) return;
    this.#hasLeftOutCounter = true;
    this.#openVotes += 1;
    lease.claim.ask(extendingWithoutCounter(lease.mode, this.#ttls), this.#options.rules(), this);
  }
}
