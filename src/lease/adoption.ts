// An adoption takes over a detached lock: it replaces the lock's previous token by a new one. This
// file says what becomes of the previous token when the lease of the new one is released.

import type {Mode} from '../modes/mode.ts';
import {givingBack, releasing, type ReleaseOperation} from '../modes/operations.ts';
import {Claim} from './claim.ts';
import type {Quorum} from './quorum.ts';
import {Timing} from './timing.ts';

/** A detached lock: the token that owns it, and when it expires if nobody adopts it. */
export interface Adoptable {
  readonly token: string;
  readonly endsAt: number;
}

interface AdoptingLease {
  readonly quorum: Quorum;
  readonly mode: Mode;
  readonly timing: Timing;
  readonly lockKeys: readonly string[];
  readonly previous: Adoptable | undefined;
  readonly heldSince: number | undefined;
}

/** The waiting time for a release whose reply no caller waits for. */
const NOT_AWAITED_MS = 0;

/**
 * Returns the release for a caller that has given up before it got the lock. The lock goes back to
 * the previous token, so that it can be adopted again.
 */
export function givingBackTo(previous: Adoptable, {mode, quorum}: AdoptingLease): ReleaseOperation {
  const leftMs = Math.max(1, Math.round(previous.endsAt - quorum.clock.now()));
  return givingBack(mode, previous.token, leftMs);
}

/**
 * Releases the previous token of a lease that has had a holder. One of several nodes may have
 * missed the adoption, and would keep that token until the TTL of the detached lock ends.
 */
export function releasePrevious(lease: AdoptingLease): void {
  const {previous, quorum} = lease;
  if (previous === undefined || lease.heldSince === undefined || quorum.nodes.size === 1) return;

  const leftMs = Math.max(1, Math.ceil(previous.endsAt - quorum.clock.now()));
  const claim = Claim.onAllNodes(quorum, previous.token, lease.lockKeys, new Timing(leftMs, 0));
  const rules = quorum.rules(lease.timing, NOT_AWAITED_MS);
  quorum.releases.request(claim, releasing(lease.mode), rules, () => {});
}
