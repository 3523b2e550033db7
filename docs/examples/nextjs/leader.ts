import {LeaderElection} from 'holdfast/election';
import {once} from 'node:events';
import {setTimeout as sleep} from 'node:timers/promises';

import {campaign, getLocker} from './locker';

/** Takes part in the election until server.ts aborts `campaign`. */
export function startElection(): void {
  const election = new LeaderElection(getLocker(), 'consumer', {onError: console.error});
  // Neither await nor return this promise. Next.js would wait for it, and serve no request.
  election
    .run(({signal}) => consume(signal), {signal: campaign.signal})
    .catch((error: unknown) => {
      // No retry can help, for example because the user of Redis lacks a permission.
      console.error(error);
      process.exitCode = 1;
      process.kill(process.pid, 'SIGTERM');
    });
}

/** Stands in for your consumer, which needs half a second to clean up. */
async function consume(signal: AbortSignal): Promise<void> {
  console.log(`consumer begins at ${new Date().toISOString()}`);
  if (!signal.aborted) await once(signal, 'abort');
  await sleep(500);
  console.log(`consumer ends at ${new Date().toISOString()}`);
}
