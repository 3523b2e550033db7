// What the nodes have said about taking one lease away:
//
//   wanted    a thief waits, and asks the holder to stop
//   revoked   a node has taken the lock from the token, for a thief or in a release by force
//   stolen    the lock went to a thief
//
// With several nodes, one node's word is not enough, so this class counts the nodes.
//
// Main test: test/lock/steal.test.ts

import {countNodes, hasNode, NO_NODES, withNode} from '../redis/requests/node-set.ts';
import type {Lease} from './lease.ts';
import type {Vote} from './vote.ts';
import {verifyLease} from './extend-lease.ts';

/** A node says that it has taken the lock from a token: for a thief, or in a release by force. */
export interface Revocation {
  readonly node: number;
  readonly isStolen: boolean;
}

export class Theft {
  readonly #lease: Lease;
  #isStolen = false;
  #isWanted = false;
  #revokedOn = NO_NODES;
  #wantedOn = NO_NODES;

  constructor(lease: Lease) {
    this.#lease = lease;
  }

  get isStolen(): boolean {
    return this.#isStolen;
  }

  /** Whether a thief has asked for the lock. That stays so even if the thief gives up. */
  get isWanted(): boolean {
    return this.#isWanted;
  }

  /** Whether any node has said that it took the lock away. */
  get isRevoked(): boolean {
    return this.#revokedOn !== NO_NODES;
  }

  isRevokedOn(node: number): boolean {
    return hasNode(this.#revokedOn, node);
  }

  /** Notes that a node knows of a waiting thief. One slow node may mean a thief that has left. */
  wantedOn(node: number): void {
    this.#wantedOn = withNode(this.#wantedOn, node);
    if (this.#lease.quorum.overlapsEveryQuorum(countNodes(this.#wantedOn))) this.wanted();
  }

  wanted(): void {
    this.#isWanted = true;
    this.#lease.holder?.wanted?.();
  }

  stolen(): void {
    this.#isStolen = true;
  }

  /**
   * Notes a granted or denied vote on whether the token owns the lock. Once the thief has released
   * the lock, the nodes no longer show the theft. So an earlier sign of a theft still counts, unless
   * the lock turns out to be ours.
   */
  voted({outcome, isStolen}: Vote): void {
    this.#isStolen = outcome === 'denied' && (this.#isStolen || isStolen);
  }

  /**
   * Reacts to a node that says that it has taken the lock away. If Redis falls silent just then,
   * the two checks keep a process with an open locker alive until about the end of the lease.
   */
  revoked({node, isStolen}: Revocation): void {
    this.#isStolen ||= isStolen;
    this.#revokedOn = withNode(this.#revokedOn, node);

    // With several nodes, the notifications alone prove the loss. Asking would not: a renewal may
    // have repaired a node just before that node's notification arrived. With one node we must ask,
    // because a waiter keeps its token there, and may have acquired the lock again since.
    const {quorum} = this.#lease;
    const isProved =
      quorum.nodes.size > 1 && quorum.overlapsEveryQuorum(countNodes(this.#revokedOn));
    if (isProved) this.#lease.denied(isStolen);
    else verifyLease(this.#lease, () => this.#verifyAgain());
  }

  /**
   * Repeats the check after a notification, because its connection may just have been replaced. The
   * holder would otherwise learn of its loss only at the next renewal.
   */
  #verifyAgain(): void {
    const lease = this.#lease;
    // A request after the end of the lease could keep the process alive for another TTL.
    if (lease.validUntil > lease.quorum.clock.now() && lease.holder !== undefined)
      verifyLease(lease);
  }
}
