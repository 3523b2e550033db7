// The value that a holder stores beside its lock with `lock.announce`, for others to read. It lives
// as long as the lock, so it is stored again after each renewal.

import {inBackground} from '../common/async/background.ts';
import {announcing} from '../modes/operations.ts';
import type {Claim} from './claim.ts';
import {ownershipIn, type OwnedLease, type Ownership} from './ownership.ts';
import type {Rules} from './vote.ts';

interface AnnouncingLease extends OwnedLease {
  readonly claim: Claim;
  readonly stallMs: number;
  rules(failures: number, timeoutMs: number): Rules;
}

export class Announcement {
  readonly #lease: AnnouncingLease;
  /** All requests share these arguments, so that one which is sent again has the latest value. */
  #args: [value: string, stallMs: string] | undefined;

  constructor(lease: AnnouncingLease) {
    this.#lease = lease;
  }

  get hasValue(): boolean {
    return this.#args !== undefined;
  }

  /** Stores the value, if the token still owns the lock. */
  store(value: string, timeoutMs: number = Infinity): Promise<Ownership> {
    const lease = this.#lease;
    const args = (this.#args ??= [value, String(lease.stallMs)]);
    args[0] = value;
    return new Promise((resolve) => {
      lease.claim.ask(announcing(args), lease.rules(0, timeoutMs), {
        decided: (vote) => resolve(ownershipIn(vote, lease, 'Could not store a value beside')),
      });
    });
  }

  /** Gives the value the new TTL of the lock. */
  prolong(): void {
    if (this.#args !== undefined) inBackground(this.store(this.#args[0]));
  }
}
