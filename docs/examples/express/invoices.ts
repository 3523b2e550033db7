// Stands in for your database and your payment provider. All processes share the folder `paid`.
import {existsSync} from 'node:fs';
import {mkdir} from 'node:fs/promises';
import {setTimeout as sleep} from 'node:timers/promises';

const markOf = (id: string) => `paid/invoice-${encodeURIComponent(id)}`;

/** Pass `signal` to your query, so that a lost lock cancels the query. */
export async function isPaid(id: string, signal: AbortSignal): Promise<boolean> {
  signal.throwIfAborted();
  return existsSync(markOf(id));
}

/** Call your provider with an idempotency key and `signal`, and then record the payment. */
export async function pay(id: string, signal: AbortSignal): Promise<void> {
  console.log(`charging invoice ${id}`);
  await sleep(3000, undefined, {signal});
  await mkdir(markOf(id), {recursive: true});
}
