import {Inject, Injectable, type OnApplicationBootstrap} from '@nestjs/common';
import {Locker} from 'holdfast';
import {LeaderElection} from 'holdfast/election';
import {once} from 'node:events';
import {setTimeout as sleep} from 'node:timers/promises';

import {Database} from './database.js';

const PAUSE_MS = 10_000;

// A batch that hangs would keep this process the leader, and nobody would send receipts.
const MAX_BATCH_MS = 15_000;

/** One process sends all receipts. The campaign ends with `stop`, or when the locker closes. */
@Injectable()
export class ReceiptsLeader implements OnApplicationBootstrap {
  private readonly stopping = new AbortController();

  constructor(
    @Inject(Locker) private readonly locker: Locker,
    @Inject(Database) private readonly database: Database,
  ) {}

  onApplicationBootstrap(): void {
    const election = new LeaderElection(this.locker, 'receipts', {
      onError: (error) => console.error('Sending receipts failed:', error),
    });
    // Neither await nor return this promise. NestJS would wait for it, and never listen.
    election
      .run(({signal}) => this.lead(signal), {signal: this.stopping.signal})
      .catch((error: unknown) => {
        // No retry can help, for example because the user of Redis lacks a permission.
        console.error(error);
        process.exitCode = 1;
        process.kill(process.pid, 'SIGTERM');
      });
  }

  stop(): void {
    this.stopping.abort();
  }

  private async lead(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const timeout = AbortSignal.timeout(MAX_BATCH_MS);
      // A batch is short, so the leader finishes the batch even if `signal` aborts.
      const batch = this.database.work('batch of receipts', 500, timeout);
      // At the time limit, an error ends the term, even if the batch ignores `timeout`.
      await Promise.race([batch, once(timeout, 'abort')]);
      timeout.throwIfAborted();
      await sleep(PAUSE_MS, undefined, {signal});
    }
  }
}
