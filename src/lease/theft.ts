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
import type {Quorum} from './quorum.ts';
import type {Vote} from './vote.ts';

/** A node says that it has taken the lock from a token: for a thief, or in a release by force. */
export interface Revocation {
  readonly node: number;
  readonly isStolen: boolean;
}

interface StealableLease {
  readonly quorum: Quorum;
  readonly holder: {wanted?(): void} | undefined;
}

export class Theft {
  readonly #lease: StealableLease;
  #isStolen = false;
  #isWanted = false;
  #revokedOn = NO_NODES;
  #wantedOn = NO_NODES;

  constructor(lease: StealableLease) {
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

  /** Whether so many nodes have said so that no quorum is left. */
  get isRevokedByQuorum(): boolean {
    return this.#lease.quorum.overlapsEveryQuorum(countNodes(this.#revokedOn));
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

  revoked({node, isStolen}: Revocation): void {
    this.#isStolen ||= isStolen;
    this.#revokedOn = withNode(this.#revokedOn, node);
  }
}
