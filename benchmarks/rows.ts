import {execFile} from 'node:child_process';
import {setTimeout as delay} from 'node:timers/promises';
import {fileURLToPath} from 'node:url';
import {promisify} from 'node:util';

import {startReplicated} from '../test/support/servers/start-replicated.js';
import {median, nowMs, type Line} from './figures.js';
import {overload, waitingProcesses} from './load-rows.js';
import {Servers, WorkerProcess, Workers} from './processes.js';
import {alone, contended, record, uncontended, type Row, type Run} from './run.js';
import {entryOf, type Subject} from './subjects.js';

const BY_HAND: Subject = {name: 'by hand'};
const LOCAL_MUTEX: Subject = {name: 'local mutex'};
const BARE_QUEUE: Subject = {name: 'bare queue'};
const PUB_SUB: Subject = {name: 'pub/sub'};

const execute = promisify(execFile);

export const rows: Readonly<Record<string, Row>> = {
  network: {
    title:
      'Acquire and release, one lock at a time, over a network with a latency of 1 ms each way',
    async measure(run) {
      for (const [label, confirmRelease, atMost] of run.some([
        ['one node', true, 1.05],
        ['one node, `confirmRelease: false`', false, 0.55],
      ])) {
        if (run.isReport && !confirmRelease) continue;
        const headline = confirmRelease ? 'acquire and release over a network' : undefined;
        const goal = {unit: 'µs', over: BY_HAND.name, atMost, headline};
        await uncontended(run, {
          nodes: 1,
          subjects: [...(confirmRelease ? run.libraries : run.ours), BY_HAND],
          settings: confirmRelease ? {} : {confirmRelease},
          latencyMs: 1,
          rounds: 2,
          loads: [{count: 200}, {forMs: 300, turns: 4, lines: {us: run.line(label, goal)}}],
        });
      }
    },
  },

  pairs: {
    title: 'The same without a network',
    async measure(run) {
      for (const [nodes, cold, warm, unconfirmed] of run.some([
        [1, 1.25, 1.15, 0.65],
        [3, 1.3, 1.3, 0.7],
      ])) {
        await oneAtATime(run, nodes, [cold, warm]);
        if (!run.isReport) await oneAtATime(run, nodes, [unconfirmed, unconfirmed], false);
      }
    },
  },

  'in-flight': {
    title: 'Acquire and release, many locks at a time',
    async measure(run) {
      for (const [nodes, cold, warm, thousand] of run.some([
        [1, 1.3, 2, 1.8],
        [3, undefined, 3.5, 2.5],
      ])) {
        const line = (label: string, atLeast?: number): {perSecond: Line} => {
          const isHeadline = nodes === 1 && atLeast === warm;
          const headline = isHeadline ? 'acquire and release, 64 locks at a time' : undefined;
          const isDetail = atLeast !== warm;
          const goal = {unit: '/s', over: BY_HAND.name, atLeast, headline, isDetail};
          return {perSecond: run.line(`${nodesText(nodes)}, ${label}`, goal)};
        };
        await uncontended(run, {
          nodes,
          subjects: [...run.libraries, BY_HAND],
          rounds: 4,
          loads: [
            {inFlight: 64, count: 5000, lines: line('64 at a time, new process', cold)},
            {inFlight: 64, forMs: 400},
            {inFlight: 64, forMs: 150, turns: 3, lines: line('64 at a time', warm)},
            ...(run.isReport
              ? []
              : [
                  {inFlight: 1000, forMs: 400},
                  {inFlight: 1000, forMs: 250, turns: 3, lines: line('1000 at a time', thousand)},
                ]),
          ],
        });
      }
    },
  },

  replicas: {
    title: 'Acquire and release locks that a replica confirms',
    isDetail: true,
    async measure(run) {
      await using servers = await startReplicated();
      const urls = [servers.master.url];
      const unconfirmed: Subject = {...run.ours[0], name: 'replicas: 0'};
      const subjects = new Set([...run.ours, unconfirmed]);
      using workers = new Workers([...subjects]);
      await run.takeTurns(1, subjects, (subject) => {
        const settings = subject === unconfirmed ? {} : {replicas: 1};
        return workers.of(subject).call('open', subject, {urls, settings});
      });
      for (const [label, inFlight, atMost] of run.some([
        ['one at a time', 1, 1.6],
        ['64 at a time', 64, 1.6],
      ])) {
        const lines = {us: run.line(label, {unit: 'µs', over: unconfirmed.name, atMost})};
        const amount = {inFlight, count: run.isQuick ? inFlight : Infinity, forMs: 300};
        await run.takeTurns(run.isQuick ? 1 : 7, subjects, async (subject, turn) => {
          const figures = await workers.of(subject).call('pairs', subject, amount);
          // The first turn warms up.
          if (turn > 0 || run.isQuick) record(lines, subject, figures);
        });
      }
    },
  },

  tasks: {
    title: '50 tasks of one process share a lock and hold it for 1 ms',
    async measure(run) {
      for (const [label, latencyMs, atLeast] of run.some([
        ['no network', 0, 0.95],
        ['1 ms of network latency each way', 1, 0.9],
      ])) {
        const goal = {unit: '/s', over: LOCAL_MUTEX.name, atLeast};
        await contended(run, {
          subjects: [...run.libraries, LOCAL_MUTEX],
          processes: 1,
          tasks: 50,
          holdMs: 1,
          latencyMs,
          lines: {perSecond: run.line(label, goal)},
        });
      }
    },
  },

  processes: {
    title: '4 processes with 8 tasks each share a lock and hold it for 2 ms',
    async measure(run) {
      const goal = {unit: '/s', over: 'before', atLeast: 1.3};
      await contended(run, {
        subjects: run.libraries,
        processes: 4,
        tasks: 8,
        holdMs: 2,
        lines: {
          perSecond: run.line('sections', goal),
          commands: run.line('commands per section', {atMost: 0.5}),
        },
      });
    },
  },

  'many-processes': {
    title: 'Many processes share a lock and hold it for 1 ms',
    async measure(run) {
      for (const [processes, atLeast] of run.some([
        [16, 0.95],
        [32, 1.1],
      ])) {
        const label = `${processes} processes`;
        const isDetail = processes > 16;
        if (run.isReport && isDetail) continue;
        const headline = isDetail ? undefined : '16 processes want one lock, p99 of the wait';
        const goal = {unit: '/s', over: 'redis-semaphore', atLeast, isDetail};
        await contended(run, {
          subjects: [...run.libraries, BARE_QUEUE],
          processes: run.isQuick ? 2 : processes,
          tasks: 1,
          holdMs: 1,
          lines: {
            perSecond: run.line(`${label}, sections`, goal),
            gapUs: run.line(`${label}, time between two holders`, {
              unit: 'µs',
              over: BARE_QUEUE.name,
              atMost: 1.3,
              isDetail: true,
            }),
            commands: run.line(`${label}, commands per section`, {atMost: 3, isDetail: true}),
            waitP99Ms: run.line(`${label}, wait (p99)`, {
              unit: 'ms',
              atMost: 50,
              headline,
              isDetail,
            }),
            share: run.line(`${label}, sections of the slowest ÷ the fastest`, {
              atLeast: 0.9,
              isDetail,
            }),
          },
        });
      }
    },
  },

  'network-processes': {
    title: 'The same over a network with a latency of 1 ms each way',
    async measure(run) {
      const headline = 'turns of 16 processes at one lock, over a network';
      const goal = {unit: '/s', over: 'redis-semaphore', atLeast: 1.3, headline};
      await contended(run, {
        subjects: run.libraries,
        processes: run.isQuick ? 2 : 16,
        tasks: 1,
        holdMs: 1,
        latencyMs: 1,
        lines: {
          perSecond: run.line('16 processes, sections', goal),
          waitP99Ms: run.line('16 processes, wait (p99)', {unit: 'ms'}),
          share: run.line('16 processes, sections of the slowest ÷ the fastest', {atLeast: 0.9}),
        },
      });
    },
  },

  semaphore: {
    title: '8 processes share a semaphore with 5 permits and hold one for 5 ms',
    async measure(run) {
      await contended(run, {
        subjects: run.libraries.filter(({name}) => name !== 'redlock'),
        processes: run.isQuick ? 2 : 8,
        tasks: 2,
        holdMs: 5,
        settings: {permits: 5},
        lines: {
          perSecond: run.line('sections', {unit: '/s', over: 'redis-semaphore'}),
          commands: run.line('commands per section', {isDetail: true}),
          waitP99Ms: run.line('wait (p99)', {unit: 'ms'}),
          share: run.line('sections of the slowest ÷ the fastest', {atLeast: 0.9}),
        },
      });
    },
  },

  waiters: {
    title: '1000 callers of one process wait, until all are served',
    isDetail: true,
    async measure(run) {
      for (const [label, settings] of run.some([
        ['for a lock', {}],
        ['for the only permit of a semaphore', {permits: 1}],
      ])) {
        const lines = {tookMs: run.line(label, {unit: 'ms', atMost: 300})};
        await alone(run, run.ours, 3, settings, async (subject, worker) => {
          record(lines, subject, {tookMs: await worker.call('serve', subject, 1000)});
        });
      }
    },
  },

  once: {
    title: '1000 callers in 4 processes share the result of work that takes 100 ms',
    isDetail: true,
    async measure(run) {
      const lines = {
        runs: run.line('runs', {atMost: 1}),
        tookMs: run.line('time until all have it', {unit: 'ms', atMost: 150}),
      };
      await using servers = await Servers.start(1);
      using workers = new Workers([1, 2, 3, 4]);
      const subjects = new Set(run.ours);
      await run.takeTurns(1, subjects, (subject) =>
        workers.all((worker) => worker.call('open', subject, {urls: servers.urls})),
      );
      await run.takeTurns(run.isQuick ? 2 : 11, subjects, async (subject, turn) => {
        const startAtMs = nowMs() + 50;
        const calls = {name: `${subject.name}:${turn}`, callers: 250, workMs: 100, startAtMs};
        const results = await workers.all((worker) => worker.call('once', subject, calls));
        // The first turn warms up.
        if (turn === 0) return;
        record(lines, subject, {
          runs: results.reduce((sum, {runs}) => sum + runs, 0),
          tookMs: Math.max(...results.map(({endedAtMs}) => endedAtMs)) - startAtMs,
        });
      });
    },
  },

  'wake-up': {
    title: 'A released lock reaches a waiter in another process',
    async measure(run) {
      const headline = 'a released lock reaches another process';
      const goal = {unit: 'ms', over: PUB_SUB.name, atMost: 1.7, headline};
      const lines = {p50: run.line('time (p50)', goal)};
      await using servers = await Servers.start(1);
      const {urls} = servers;
      using holder = new WorkerProcess();
      using waiter = new WorkerProcess();
      const subjects = new Set([...run.libraries, PUB_SUB]);
      await run.takeTurns(1, subjects, async (subject) => {
        await holder.call('open', subject, {urls});
        await waiter.call('open', subject, {urls});
      });
      await run.takeTurns(run.isQuick ? 2 : 7, subjects, async (subject, turn) => {
        const tookMs: number[] = [];
        for (let time = 0; time < (run.isQuick ? 1 : 15); time += 1) {
          await holder.call('hold', subject, 'released');
          const release = async (): Promise<number> => {
            // The other process waits by then. A fixed pause could be in step with its polling.
            await delay(30 + 20 * Math.random());
            return holder.call('release');
          };
          const acquired = waiter.call('hold', subject, 'released');
          const [releasedAtMs, acquiredAtMs] = await Promise.all([release(), acquired]);
          tookMs.push(acquiredAtMs - releasedAtMs);
          await waiter.call('release');
        }
        // The first turn warms up.
        if (turn > 0) record(lines, subject, {p50: median(tookMs)});
      });
    },
  },

  overload,

  'waiting-processes': waitingProcesses,

  'node-down': {
    title: 'One of three nodes fails',
    async measure(run) {
      for (const [label, fault] of run.some([
        ['is down', 'kill'],
        ['does not reply', 'pause'],
      ])) {
        const goal = {unit: 'ms', over: 'redlock', atMost: 1};
        const lines = {acquireP99Ms: run.line(`it ${label}, time to acquire (p99)`, goal)};
        await uncontended(run, {
          nodes: 3,
          subjects: run.libraries,
          // Without these settings some libraries wait forever for a silent node.
          client: {enableOfflineQueue: false, maxRetriesPerRequest: 0, commandTimeout: 200},
          rounds: 3,
          fault: ({nodes}) => nodes[0][fault](),
          loads: [{forMs: 400}, {forMs: 400, turns: 3, lines}],
        });
      }
    },
  },

  held: {
    title: '10 000 locks are held, with a TTL of 5 s',
    async measure(run) {
      const [count, ttlMs, forMs] = run.isQuick ? [100, 5000, 100] : [10_000, 5000, 6000];
      const lines = {
        cpu: run.line('client CPU', {unit: '%', atMost: 4}),
        calls: run.line('server calls per lock in a third of the TTL', {
          atMost: 1.2,
          isDetail: true,
        }),
      };
      const settings = {ttlMs, keepAlive: true};
      await alone(run, run.libraries, 2, settings, async (subject, worker, servers) => {
        await worker.call('hold', subject, 'held', count, 200);
        await delay(forMs / 3);
        const before = await servers.calls();
        const cpu = await worker.call('cpuPercent', forMs);
        const calls = (await servers.calls()) - before;
        record(lines, subject, {cpu, calls: calls / count / (forMs / (ttlMs / 3))});
      });
    },
  },

  memory: {
    title: 'What a released lock leaves in Redis',
    isDetail: true,
    async measure(run) {
      const batches = run.isQuick ? 1 : 50;
      const lines = {
        left: run.line('memory a minute later', {unit: 'bytes', atMost: 5, isDetail: true}),
      };
      const measureOne = (library: Subject): Promise<void> =>
        alone(run, [library], 1, {}, async (subject, worker, servers) => {
          const before = await servers.memory();
          for (let batch = 0; batch < batches; batch += 1) {
            await worker.call('hold', subject, `batch ${batch}`, 1000, 1000);
            await worker.call('release');
          }
          await delay(run.isQuick ? 0 : 62_000);
          record(lines, subject, {left: ((await servers.memory()) - before) / batches / 1000});
        });
      // The libraries can be measured together, because they only wait for their keys to expire.
      await Promise.all(run.libraries.map(measureOne));
    },
  },

  'server-cost': {
    title: 'What a lock costs a server',
    async measure(run) {
      const lines = {
        one: run.line('CPU to acquire, one at a time', {unit: 'µs', atMost: 7}),
        batch: run.line('CPU to acquire, 64 at a time', {unit: 'µs', atMost: 4, isDetail: true}),
        bytes: run.line('network traffic to acquire and release', {unit: 'bytes'}),
      };
      const subjects = [...run.libraries, BY_HAND];
      await alone(run, subjects, 3, {}, async (subject, worker, servers) => {
        const count = 200;
        // This loads the scripts, whose text would otherwise count as traffic.
        await worker.call('pairs', subject, {inFlight: 64, count, forMs: Infinity});
        const before = await servers.bytes();
        await worker.call('pairs', subject, {inFlight: 1, count, forMs: Infinity});
        const bytes = ((await servers.bytes()) - before) / count;
        const one = await worker.call('recordHold', subject, 1);
        const batch = await worker.call('recordHold', subject, 64);
        record(lines, subject, {
          one: await servers.replay(one, 1),
          batch: await servers.replay(batch, 64),
          bytes,
        });
      });
    },
  },

  import: {
    title: 'Import the library when ioredis is there',
    async measure(run) {
      const lines = {time: run.line('time', {unit: 'ms', atMost: 12})};
      const program = `import 'ioredis';
        const startedAt = performance.now();
        await import(process.argv[1]);
        console.log(performance.now() - startedAt);`;
      const subjects = new Set(run.libraries);
      await run.takeTurns(run.isQuick ? 1 : 11, subjects, async (subject) => {
        const args = ['--input-type=module', '--eval', program, entryOf(subject)];
        const {stdout} = await execute(process.execPath, args);
        record(lines, subject, {time: Number(stdout)});
      });
    },
  },

  clients: {
    title: 'Acquire and release with each client, one lock at a time',
    isDetail: true,
    async measure(run) {
      await using servers = await Servers.start(1);
      const [{host, port}] = servers.nodes;
      const program = fileURLToPath(new URL('client.js', import.meta.url));
      const times = run.isQuick ? ['1', '10'] : ['7', '500'];
      for (const client of run.some(['redis 6', 'redis 5', 'ioredis 6', 'ioredis 5', 'iovalkey'])) {
        const {values} = run.line(client, {unit: 'µs', over: BY_HAND.name});
        await run.takeTurns(1, new Set(run.ours), async (subject) => {
          const args = [program, entryOf(subject), client, host, String(port), ...times];
          const {stdout} = await execute(process.execPath, args);
          const {holdfast, ...base} = JSON.parse(stdout) as Record<string, number[]>;
          Object.assign(values, base, {[subject.name]: holdfast});
        });
      }
    },
  },

  package: {
    title: 'Install the library',
    isDetail: true,
    async measure(run) {
      const lines = {
        size: run.line('size', {unit: 'kB', atMost: 400}),
        files: run.line('files', {atMost: 60}),
      };
      await run.takeTurns(1, new Set(run.ours), async (subject) => {
        const args = ['pack', '--dry-run', '--json', '--ignore-scripts'];
        const {stdout} = await execute('npm', args, {cwd: subject.checkout});
        const [packed] = JSON.parse(stdout) as [{unpackedSize: number; entryCount: number}];
        record(lines, subject, {size: packed.unpackedSize / 1000, files: packed.entryCount});
      });
    },
  },
};

const nodesText = (nodes: number): string => (nodes === 1 ? '1 node' : `${nodes} nodes`);

async function oneAtATime(
  run: Run,
  nodes: number,
  [cold, warm]: readonly [number, number],
  confirmRelease = true,
): Promise<void> {
  const line = (label: string, atMost: number, headline?: string): {us: Line} => {
    const option = confirmRelease ? '' : ', `confirmRelease: false`';
    const isDetail = label !== 'warm';
    const goal = {unit: 'µs', over: BY_HAND.name, atMost, headline, isDetail};
    return {us: run.line(`${nodesText(nodes)}, ${label}${option}`, goal)};
  };
  const isHeadline = nodes === 1 && confirmRelease;
  const headline = isHeadline ? 'the same on one machine' : undefined;
  await uncontended(run, {
    nodes,
    subjects: [...(confirmRelease ? run.libraries : run.ours), BY_HAND],
    settings: confirmRelease ? {} : {confirmRelease},
    rounds: 6,
    loads: [
      {count: 500, lines: line('new process', cold)},
      {count: 3000},
      {forMs: 80, turns: 4, lines: line('warm', warm, headline)},
    ],
  });
}
