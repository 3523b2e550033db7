import type {QuorumError} from '../errors.ts';
import type {Quorum} from './quorum.ts';
import type {Theft} from './theft.ts';
import type {Vote} from './vote.ts';

/**
 * Whether a token still owns its lock: a quorum says yes, so many nodes say no that no quorum is
 * left, or too few have replied to know.
 */
export type Ownership = 'granted' | 'denied' | QuorumError;

export interface OwnedLease {
  readonly quorum: Quorum;
  readonly names: readonly string[];
  readonly theft: Theft;
}

/** Reads the vote on a request that only the owner may make. `what` begins the error's message. */
export function ownershipIn(
  vote: Vote,
  {quorum, names, theft}: OwnedLease,
  what: string,
): Ownership {
  const {outcome} = vote;
  if (outcome !== 'granted' && outcome !== 'denied') {
    return quorum.error(vote, names, what, 'the lock is not there any more');
  }
  theft.voted(vote);
  return outcome;
}
