// Extends a lease that this process holds, and acts on the replies of the nodes:
//
//   a quorum has the lock         the lease is valid for longer, and each node that lacks the lock
//                                 gets it back, which is called a repair
//   a new master may lack it      a reclaim takes the place of the extension (reclaim.ts)
//   a thief waits                 a holder without notifications is asked to stop
//
// An extension for no time changes no TTL, and so only verifies that the token owns the lock.
// extend-request.ts sends the requests.
//
// Main test: test/system/simulation/extension.test.ts

import {repairing} from '../modes/operations.ts';
import {REPLY} from '../protocol/replies.ts';
import {ExtendRequest} from './extend-request.ts';
import type {Lease} from './lease.ts';
import {ownershipIn, type Ownership} from './ownership.ts';
import {NO_TIME, type Timing} from './timing.ts';
import type {Rules, Vote} from './vote.ts';

/** How long a holder waits to learn whether a lock that is gone can be reclaimed. */
const RECLAIM_WAIT_MS = 2000;

/** `timeoutMs` is for a caller that does not wait as long as the lease lasts. */
export function extendLease(
  lease: Lease,
  onDone: (ownership: Ownership) => void,
  timing: Timing = lease.timing,
  timeoutMs: number = Infinity,
): void {
  const {quorum, reclaims, theft} = lease;
  const {clock} = quorum;
  const sentAt = clock.now();
  const {steppedMs} = clock;
  const {takeovers} = reclaims;
  const rules = (): Rules => lease.rules(0, sentAt + timeoutMs - clock.now());
  const looksForThief = lease.holder?.lacksNotifications === true && !theft.isWanted;
  const replied = (vote: Vote, node: number): void => {
    repair(lease, vote, node, takeovers);
    if (looksForThief && vote.replies[node] === REPLY.wanted) theft.wantedOn(node);
  };
  const finish = (vote: Vote): void => {
    if (vote.outcome === 'granted') {
      lease.confirm(sentAt, timing.validityMs, steppedMs);
      for (let node = 0; node < vote.rules.nodes; node += 1) replied(vote, node);
      lease.announcement.prolong();
    }
    onDone(ownershipIn(vote, lease, 'Could not extend'));
  };
  lease.claim.extendsFor(timing);
  new ExtendRequest(lease, timing.ttls, {
    looksForThief,
    rules,
    decided: (vote) => reclaims.afterExtension(vote, {timing, rules, takeovers}, finish),
    repliedLate: replied,
  }).send();
}

/**
 * Asks whether the token still owns the lock, and tells the holder if it does not. `onFailed` is
 * called if too few nodes reply.
 */
export function verifyLease(lease: Lease, onFailed?: () => void): void {
  const onDone = (ownership: Ownership): void => {
    if (ownership === 'denied') lease.holder?.extended(ownership);
    else if (ownership !== 'granted') onFailed?.();
  };
  extendLease(lease, onDone, NO_TIME);
}

/**
 * Call this when a script that cannot reclaim has found the lock gone. Resolves when the lock is
 * back, or when the holder has been told of its loss.
 */
export async function reclaimOrLose(lease: Lease, isStolen: boolean): Promise<void> {
  const ownership = await new Promise((resolve) =>
    extendLease(lease, resolve, NO_TIME, RECLAIM_WAIT_MS),
  );
  if (ownership !== 'granted') lease.denied(isStolen);
}

/** Gives the lock back to a node that has restarted without its data, if a quorum still has it. */
function repair(lease: Lease, {outcome, replies}: Vote, node: number, takeovers: number): void {
  if (outcome !== 'granted' || replies[node] !== REPLY.notOwned || lease.isReleased) return;
  // A release by force reaches the nodes one after the other, and must not be undone meanwhile.
  if (lease.theft.isRevokedOn(node)) return;
  const reclaim = lease.reclaims.inPlaceOfRepair(takeovers);
  lease.claim.askNode(node, reclaim ?? repairing(lease.mode, lease.fences.highest), lease.rules());
}
