// Holds a lock that a worker thread renews, and blocks its main thread until its input ends. Exits
// with 0 if it has had the lock all the time.
import {readFileSync, writeSync} from 'node:fs';
import {setTimeout as sleep} from 'node:timers/promises';

import {loadHoldfast} from '../../support/built-package.js';
import {libraryOf, openAll} from '../../support/clients/clients.js';
import type {Place} from '../../support/clients/place.js';
import {treatUnexpectedAsUnhandled} from '../../support/unhandled-rejections.js';

export interface Task {
  readonly library: string;
  readonly places: readonly Place[];
  readonly name: string;
  readonly ttlMs: number;
  /** Whether an option of the clients changes before the block, as when a password is replaced. */
  readonly changesOption?: boolean;
}

/** Longer than the interval of the timer that passes changed options on to the thread. */
const PASS_ON_MS = 300;

treatUnexpectedAsUnhandled();
const {library, places, name, ttlMs, changesOption} = JSON.parse(process.argv[2] ?? '') as Task;
const {Locker} = await loadHoldfast();
const {clients} = await openAll(libraryOf(library), places);

const locker = new Locker(clients, {ttlMs, keepAlive: 'worker', stallMs: ttlMs});
const lock = await locker.acquire(name);
if (changesOption === true) {
  for (const client of clients) Reflect.get(client, 'options').connectionName = 'changed';
  await sleep(PASS_ON_MS);
}
writeSync(1, 'held\n');
readFileSync(0);

process.exit(lock.isHeld && (await lock.release()) ? 0 : 1);
