// Answers messages: node conversations.worker.ts <place> <log file>
// For each message `{name, number, workMs}` of its parent, it steals the lock and works until it is
// stopped. Each step is appended to the log, which all processes share.
import {appendFileSync} from 'node:fs';
import {setTimeout as sleep} from 'node:timers/promises';

import {loadHoldfast} from '../../support/built-package.ts';
import {connectTo, type Place} from '../../support/place.ts';

export interface Message {
  readonly name: string;
  readonly number: number;
  readonly workMs: number;
  readonly saveMs: number;
}

const {Locker, LockLostError} = await loadHoldfast();
const [place = '', log = ''] = process.argv.slice(2);
const locker = new Locker(connectTo(JSON.parse(place) as Place), {ttlMs: 6000});
await locker.using(`warm-up:${process.pid}`, () => sleep(300));

async function answer({name, number, workMs, saveMs}: Message): Promise<void> {
  const note = (step: string): void => appendFileSync(log, `${name} ${number} ${step}\n`);
  try {
    const lock = await locker.steal(name, {graceMs: 30_000, label: String(number)});
    note('begins');
    const isCut = await sleep(workMs, false, {signal: lock.signal}).catch(() => true);
    await sleep(saveMs);
    note(isCut ? 'cut' : 'whole');
    if (!(await lock.release())) note('lost');
  } catch (error) {
    note(LockLostError.find(error)?.isStolen === true ? 'overtaken' : String(error));
  }
}

process.on('message', (message: Message) => void answer(message));
process.on('disconnect', () => process.exit());
process.send?.('ready');
