// How soon the newest caller runs when it has to stop another one first.
import {Redis} from 'ioredis';
import {once} from 'node:events';
import {setTimeout as sleep} from 'node:timers/promises';

import type * as Holdfast from '../../src/index.ts';
import {Servers} from '../harness/processes.ts';
import {record, type Row} from '../harness/run.ts';
import {entryOf, type Subject} from '../harness/subjects.ts';

const BY_HAND: Subject = {name: 'by hand'};

/** A locker subscribes to notifications when it has held a lock for a moment. */
const WARM_UP_MS = 300;

/** The time between two messages of one conversation. */
const GAP_MS = 5;

export const steal: Row = {
  title: 'From a new message to its run, which stops the running one',
  isDetail: true,
  async measure(run) {
    await using servers = await Servers.start(1);
    const [{url}] = servers.nodes;
    const messages = run.isQuick ? 2 : 200;
    const one = run.line('one message at a time', {unit: 'µs', over: BY_HAND.name});
    const crowds = (run.isQuick ? [100] : [100, 1000]).map((size) => ({
      size,
      ms: run.line(`${size} messages at once, until the last one runs`, {unit: 'ms'}),
    }));

    await run.takeTurns(run.isQuick ? 1 : 3, new Set([...run.ours, BY_HAND]), async (subject) => {
      await using chat = await (subject === BY_HAND ? byHand(url) : withHoldfast(subject, url));
      await chat.send(0);
      await sleep(WARM_UP_MS);
      await chat.send(1);
      await sleep(WARM_UP_MS);
      for (let message = 0; message < messages; message += 1) {
        const sentAt = performance.now();
        await chat.send(message % 2);
        record({us: one}, subject, {us: 1000 * (performance.now() - sentAt)});
        await sleep(GAP_MS);
      }
      if (subject === BY_HAND) return;

      for (const {size, ms} of crowds) {
        const sentAt = performance.now();
        await Promise.all(Array.from({length: size}, (_, message) => chat.send(message % 2)));
        record({ms}, subject, {ms: performance.now() - sentAt});
      }
    });
  },
};

/** One conversation on two instances. A run lasts until it is stopped, and saves nothing. */
interface Chat extends AsyncDisposable {
  /** Resolves when the run of this message has begun. */
  send(instance: number): Promise<void>;
}

async function withHoldfast(subject: Subject, url: string): Promise<Chat> {
  const {Locker} = (await import(entryOf(subject))) as typeof Holdfast;
  const clients = [new Redis(url), new Redis(url)];
  const lockers = clients.map((client) => new Locker(client));
  return {
    async send(instance) {
      const lock = await lockers[instance]?.steal('chat');
      const release = (): void => void lock?.release();
      if (lock?.signal.aborted === true) release();
      else lock?.signal.addEventListener('abort', release);
    },
    async [Symbol.asyncDispose]() {
      await Promise.all(lockers.map((locker) => locker.close({waitMs: 0})));
      for (const client of clients) client.disconnect();
    },
  };
}

/** The least that works for two callers: publish "stop", hear "released", and set the key. */
async function byHand(url: string): Promise<Chat> {
  const [redis, holder, thief] = [new Redis(url), new Redis(url), new Redis(url)];
  await Promise.all([holder.subscribe('stop'), thief.subscribe('released')]);
  holder.on('message', () => void redis.multi().del('chat').publish('released', '').exec());
  return {
    async send() {
      await Promise.all([once(thief, 'message'), redis.publish('stop', '')]);
      await redis.set('chat', 'token', 'PX', 10_000, 'NX');
    },
    async [Symbol.asyncDispose]() {
      await Promise.all([redis, holder, thief].map((client) => client.quit()));
    },
  };
}
