import {Inject, Injectable, type OnApplicationBootstrap} from '@nestjs/common';
import {Locker} from 'holdfast';
import {LeaderElection} from 'holdfast/election';
import {setTimeout as sleep} from 'node:timers/promises';

import {Database} from './database.js';

const PAUSE_MS = 10_000;

/** One process sends all receipts. The campaign ends when the locker closes. */
@Injectable()
export class ReceiptsLeader implements OnApplicationBootstrap {
  constructor(
    @Inject(Locker) private readonly locker: Locker,
    @Inject(Database) private readonly database: Database,
  ) {}

  onApplicationBootstrap(): void {
    const election = new LeaderElection(this.locker, 'receipts', {onError: console.error});
    // Neither await nor return this promise. NestJS would wait for it, and never listen.
    election
      .run(({signal}) => this.lead(signal))
      .catch((error: unknown) => {
        // No retry can help, for example because the user of Redis lacks a permission.
        console.error(error);
        process.exitCode = 1;
        process.kill(process.pid, 'SIGTERM');
      });
  }

  private async lead(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      // A batch is short, so the leader finishes the batch even if `signal` aborts.
      await this.database.work('batch of receipts', 500);
      await sleep(PAUSE_MS, undefined, {signal});
    }
  }
}
