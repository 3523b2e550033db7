// The rows in which a process makes a call now and then. The caches of the CPU are cold, and whatever
// a library opens, renews or checks by the clock is not spread over many calls.
import {fork} from 'node:child_process';
import {once} from 'node:events';
import {fileURLToPath} from 'node:url';

import {Servers} from '../harness/processes.ts';
import {record, type Row, type Run} from '../harness/run.ts';
import {hasSemaphores, NO_LIBRARY, type Subject} from '../harness/subjects.ts';
import type {Scene, Setup} from '../workers/occasional.ts';

const PROGRAM = fileURLToPath(new URL('../workers/occasional.ts', import.meta.url));
const CLUSTER_MASTERS = 3;

const EVERY_SECOND = {holdMs: 150, everyMs: 1000, count: 30};

const LOCKS: Readonly<Record<string, Scene>> = {
  'held for 150 ms, every second': {call: 'lock', ...EVERY_SECOND},
  'held for 150 ms, every 1.5 s': {call: 'lock', holdMs: 150, everyMs: 1500, count: 20},
  'held for 5 s, every second': {call: 'lock', ...EVERY_SECOND, holdMs: 5000},
  'held for 150 ms, after a minute': {call: 'lock', holdMs: 150, everyMs: 60_000, count: 2},
};

const CALLS: Readonly<Record<string, Scene>> = {
  'a lock': {call: 'lock', ...EVERY_SECOND},
  'a permit': {call: 'permit', ...EVERY_SECOND},
  'a run of `once`': {call: 'once', ...EVERY_SECOND},
  'a job': {call: 'job', ...EVERY_SECOND},
  'a second as leader': {call: 'leader', ...EVERY_SECOND},
};

type Cost = Readonly<Record<'cpuUs' | 'requests' | 'connections', number>>;

interface Place {
  readonly client: Setup['client'];
  readonly isCluster: boolean;
}

export const occasionalLocks: Row = {
  title: 'A process takes a free lock now and then',
  isDetail: true,
  measure: (run) => measureScenes(run, LOCKS, {client: 'ioredis', isCluster: false}),
};

export const occasionalCalls: Row = {
  title: 'A process makes one call of 150 ms a second',
  isDetail: true,
  async measure(run) {
    for (const [client, isCluster] of run.some([
      ['ioredis', false],
      ['ioredis', true],
      ['redis', true],
      ['redis', false],
    ])) {
      const where = `${client} on ${isCluster ? 'a Cluster' : 'one server'}`;
      const scenes = Object.entries(CALLS).map(([what, scene]) => [`${what}, ${where}`, scene]);
      await measureScenes(run, Object.fromEntries(scenes), {client, isCluster});
    }
  },
};

/** All scenes and subjects run at the same time, because they are idle nearly all the time. */
async function measureScenes(
  run: Run,
  scenes: Readonly<Record<string, Scene>>,
  place: Place,
): Promise<void> {
  const measureScene = async ([label, full]: readonly [string, Scene]): Promise<void> => {
    const scene = run.isQuick ? {...full, holdMs: 1, everyMs: 1, count: 1} : full;
    const lines = {
      cpuUs: run.line(`${label}: CPU`, {unit: 'µs', over: 'redis-semaphore'}),
      requests: run.line(`${label}: requests`, {}),
      connections: run.line(`${label}: new connections`, {}),
    };
    const base = costOf(NO_LIBRARY, scene, {...place, isCluster: false});
    const measure = async (subject: Subject): Promise<void> => {
      const [cost, {cpuUs}] = await Promise.all([costOf(subject, scene, place), base]);
      record(lines, subject, {...cost, cpuUs: cost.cpuUs - cpuUs});
    };
    const peers = run.peers.filter((peer) => canPlay(peer, scene, place));
    await Promise.all([...run.ours, ...peers].map(measure));
  };
  await Promise.all(run.some(Object.entries(scenes)).map(measureScene));
}

const canPlay = (peer: Subject, {call}: Scene, {client}: Place): boolean =>
  client === 'ioredis' && (call === 'lock' || (call === 'permit' && hasSemaphores(peer)));

/** Returns what one call costs, in a process and on servers of its own. */
async function costOf(subject: Subject, scene: Scene, {client, isCluster}: Place): Promise<Cost> {
  await using servers = await (isCluster
    ? Servers.startCluster(CLUSTER_MASTERS)
    : Servers.start(1));
  const child = fork(PROGRAM, [JSON.stringify([subject, scene, {client, urls: servers.urls}])]);
  using stack = new DisposableStack();
  stack.defer(() => child.kill('SIGKILL'));
  const signal = AbortSignal.timeout(60_000 + 2 * scene.count * scene.everyMs);

  await once(child, 'message', {signal});
  const [sent, accepted] = [await servers.sent(subject), await servers.accepted()];
  child.send('begin');
  const [cpuUs] = (await once(child, 'message', {signal})) as [number];
  return {
    cpuUs: cpuUs / scene.count,
    requests: ((await servers.sent(subject)) - sent) / scene.count,
    connections: ((await servers.accepted()) - accepted) / scene.count,
  };
}
