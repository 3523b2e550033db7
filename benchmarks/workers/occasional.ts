// Makes calls at a low rate, as most services do. It reports when its first calls are over, and then
// how much CPU time the following ones have taken, in µs.
import type * as Holdfast from '../../src/index.ts';
import type * as Election from '../../src/election/index.ts';
import {Cluster, Redis} from 'ioredis';
import {once} from 'node:events';
import {setTimeout as delay} from 'node:timers/promises';
import {createClient, createCluster} from 'redis';

import {entryOf, NO_LIBRARY, open, type Subject} from '../harness/subjects.ts';

export interface Scene {
  readonly call: 'lock' | 'permit' | 'once' | 'job' | 'leader';
  readonly holdMs: number;
  /** The time from the start of one call to the start of the next. */
  readonly everyMs: number;
  readonly count: number;
}

export interface Setup {
  readonly client: 'ioredis' | 'redis';
  /** Several servers form a Cluster. */
  readonly urls: readonly [string, ...string[]];
}

type Call = (name: string) => Promise<unknown>;

const WARM_UP_CALLS = 300;
const PERMITS = 5;

const [subject, scene, {client, urls}] = JSON.parse(process.argv[2] ?? '') as [
  Subject,
  Scene,
  Setup,
];
const work = (): Promise<void> => delay(scene.holdMs);

const connectIoredis = (): Redis | Cluster =>
  urls.length > 1 ? new Cluster([...urls]) : new Redis(urls[0]);

const connectNodeRedis = (): Promise<unknown> =>
  urls.length > 1
    ? createCluster({rootNodes: urls.map((url) => ({url}))}).connect()
    : createClient({url: urls[0]}).connect();

async function callOfPeer(): Promise<Call> {
  const settings = {ttlMs: 10_000, timeoutMs: 10_000, keepAlive: true};
  const size = scene.call === 'permit' ? {permits: PERMITS} : {};
  const locks = await open(subject, [connectIoredis()], {...settings, ...size});
  return async (name) => locks.using?.(name, work);
}

async function callOfCheckout(): Promise<Call> {
  const entry = entryOf(subject);
  const {Locker} = (await import(entry)) as typeof Holdfast;
  const redis = client === 'ioredis' ? connectIoredis() : await connectNodeRedis();
  const locker = new Locker(redis as Redis);
  switch (scene.call) {
    case 'lock':
      return (name) => locker.using(name, work);
    case 'permit':
      return (name) => locker.semaphore(name, {permits: PERMITS}).using(work);
    case 'once':
      return (name) => locker.once(name, work);
    case 'job':
      return (name) => locker.runIfDue(name, {windowMs: 3_600_000, maxHoldMs: 60_000}, work);
    case 'leader': {
      const election = new URL('election/index.js', entry).href;
      const {LeaderElection} = (await import(election)) as typeof Election;
      void new LeaderElection(locker, 'leader').run(() => once(process, 'disconnect'));
      return work;
    }
  }
}

async function repeat(call: Call, count: number, everyMs: number): Promise<void> {
  const calls: Promise<unknown>[] = [];
  while (calls.length < count) {
    await delay(everyMs);
    calls.push(call(crypto.randomUUID()));
  }
  await Promise.all(calls);
}

const prepare = subject.checkout === undefined ? callOfPeer : callOfCheckout;
const call = subject.name === NO_LIBRARY.name ? work : await prepare();
process.on('disconnect', () => process.exit());
await repeat(call, WARM_UP_CALLS, 0);
// V8 tidies up for some seconds after that burst, so the first calls of the scene do not count.
await repeat(call, Math.floor(scene.count / 3), scene.everyMs);
process.send?.('ready');
await once(process, 'message');

const before = process.cpuUsage();
await repeat(call, scene.count, scene.everyMs);
const {user, system} = process.cpuUsage(before);
process.send?.(user + system);
