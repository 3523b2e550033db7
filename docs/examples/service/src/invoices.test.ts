// Tests the work under a lock without a Redis server.
import {Locker, LockLostError} from 'holdfast';
import {MemoryRedis} from 'holdfast/testing';
import assert from 'node:assert/strict';
import {afterEach, beforeEach, mock, test} from 'node:test';
import {setTimeout as sleep} from 'node:timers/promises';

import {createInvoices, type Invoices} from './invoices.ts';
import type {Providers} from './providers.ts';

let redis: MemoryRedis;
let lockers: Locker[];
let paid: Set<string>;

beforeEach(() => {
  redis = new MemoryRedis();
  lockers = [];
  paid = new Set();
});

// `waitMs: 0` releases at once what a failed test has left locked.
afterEach(() => Promise.all(lockers.map((locker) => locker.close({waitMs: 0}))));

/** A locker on the shared Redis stands for one process. */
function newLocker(): Locker {
  const locker = new Locker(redis);
  lockers.push(locker);
  return locker;
}

function newProcess(charge: Providers['charge']): Invoices {
  const database = {
    isPaid: async (invoice: string) => paid.has(invoice),
    markPaid: async (invoice: string) => void paid.add(invoice),
  };
  return createInvoices(newLocker(), database, {charge, sendMail: async () => {}});
}

test('two processes charge an invoice only once', async () => {
  const charge = mock.fn(() => sleep(100));

  const results = await Promise.all([newProcess(charge).pay('42'), newProcess(charge).pay('42')]);

  assert.deepEqual(new Set(results), new Set(['paid', 'already paid']));
  assert.equal(charge.mock.callCount(), 1);
});

test('a reminder waits for a running payment', async () => {
  let reminder: Promise<string> | undefined;
  const other = newProcess(async () => {});
  const invoices = newProcess(async () => {
    reminder = other.remind('42');
    await sleep(100);
  });

  await invoices.pay('42');

  assert.equal(await reminder, 'already paid');
});

test('a payment stops when its lock is lost', async () => {
  const invoices = newProcess(async (_invoice, signal) => {
    await newLocker().steal('invoice:42', {graceMs: 0});
    await sleep(10_000, undefined, {signal});
  });

  await assert.rejects(invoices.pay('42'), (error) => LockLostError.find(error) !== undefined);
  assert.equal(paid.size, 0);
});
