// The work under a lock. Both functions take the lock of their invoice, so an invoice is never
// charged by two requests at once, and nobody gets a reminder in the middle of a payment.
import type {Locker} from 'holdfast';

import type {Database} from './database.ts';
import type {Providers} from './providers.ts';

export interface Invoices {
  pay(invoice: string): Promise<'paid' | 'already paid' | 'busy'>;
  remind(invoice: string): Promise<'reminded' | 'already paid' | 'busy'>;
}

const lockName = (invoice: string): string => `invoice:${invoice}`;

const LOCK_OPTIONS = {
  // After a restart of Redis, requests wait for one TTL, which is 10 s by default. The price of a
  // shorter TTL is that a running payment can lose its lock if Redis is away for over a second.
  ttlMs: 3000,
  // How long a request waits for the lock, or for a Redis that is down and the pause after that.
  timeoutMs: 12_000,
  // After this time, `lock.signal` aborts, so that a provider that hangs cannot block an invoice.
  // Raise it, together with `SHUTDOWN_MS` in main.ts, if your work can take longer.
  maxHoldMs: 14_000,
};

export function createInvoices(
  locker: Locker,
  database: Pick<Database, 'isPaid' | 'markPaid'>,
  providers: Providers,
): Invoices {
  async function pay(invoice: string): Promise<'paid' | 'already paid' | 'busy'> {
    await using lock = await locker.tryAcquire(lockName(invoice), LOCK_OPTIONS);
    if (lock === undefined) return 'busy';
    // A lock does not remember that work was done, so check under the lock.
    if (await database.isPaid(invoice)) return 'already paid';
    lock.assertHeld();
    // Without `await`, the function would end and release the lock while the charge is running.
    return await chargeAndRecord(invoice, lock.signal);
  }

  async function chargeAndRecord(invoice: string, signal: AbortSignal): Promise<'paid'> {
    await providers.charge(invoice, signal);
    await database.markPaid(invoice);
    return 'paid';
  }

  // A wrapper takes the lock for each call, so no caller can forget the lock.
  const remind = locker.wrap(
    lockName,
    async (invoice: string) => {
      const lock = locker.current(lockName(invoice))!;
      if (await database.isPaid(invoice)) return 'already paid';
      await providers.sendMail(`Please pay invoice ${invoice}`, lock.signal);
      return 'reminded';
    },
    {...LOCK_OPTIONS, ifBusy: () => 'busy' as const},
  );

  return {pay, remind};
}
