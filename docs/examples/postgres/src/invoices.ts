// The work of the leader: it gives each ticket the next invoice number, without a gap or a repeat.
import type {LeaderElection, Term} from 'holdfast/election';
import type {Pool, PoolClient} from 'pg';
import {setTimeout as sleep} from 'node:timers/promises';

import {fenced} from './fenced.ts';

/** Takes part in the election until `stopping` aborts. */
export function numberInvoicesAsLeader(
  election: LeaderElection,
  pool: Pool,
  stopping: AbortSignal,
): Promise<void> {
  async function lead({fence, signal}: Term): Promise<void> {
    console.log('This process is the leader');
    // A leader can be paused like any holder, so its transactions carry a fencing token too.
    const holder = {resources: [election.name], fence};
    while (!signal.aborted) {
      const line = await fenced(pool, holder, numberOneInvoice);
      if (line === undefined) await sleep(1000, undefined, {signal});
      else console.log(line);
    }
  }

  return election.run(lead, {signal: stopping});
}

/** Resolves to a line for the log, or to undefined if every ticket has its invoice. */
async function numberOneInvoice(db: PoolClient): Promise<string | undefined> {
  const {rows} = await db.query<{show: string; purchase: string; next: number}>(`
    select show, purchase, (select coalesce(max(invoice), 0) + 1 from tickets) as next
    from tickets where invoice is null limit 1`);
  const [ticket] = rows;
  if (ticket === undefined) return undefined;

  const {show, purchase, next} = ticket;
  await db.query('update tickets set invoice = $3 where show = $1 and purchase = $2', [
    show,
    purchase,
    next,
  ]);
  return `Invoice ${next} for ${purchase}`;
}
