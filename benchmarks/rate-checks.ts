// Measures calls that do not wait: one process checks the limits of its users, 64 at a time.
import {Redis} from 'ioredis';
import {fork} from 'node:child_process';
import {once} from 'node:events';
import {fileURLToPath} from 'node:url';

import {Servers} from './processes.js';

/** A number of checks, which go to `names` users in turn. */
export interface Checks {
  readonly count: number;
  readonly names: number;
  readonly limit: number;
}

/** How long they have taken, and how much CPU time of the process. */
export interface Checked {
  readonly ms: number;
  readonly cpuUs: number;
}

const PROGRAM = fileURLToPath(new URL('rate-checks.worker.js', import.meta.url));
const NAMES = 10_000;
const COUNT = 50_000;
const NEVER_REACHED = 1_000_000;

async function cpuUsOf(redis: Redis): Promise<number> {
  const seconds = (await redis.info('cpu')).matchAll(/^used_cpu_(?:sys|user):([\d.]+)/gm);
  return 1e6 * [...seconds].reduce((sum, [, each]) => sum + Number(each), 0);
}

export async function measureChecks(library: string): Promise<Record<string, number>> {
  await using servers = await Servers.start(1);
  const [url = ''] = servers.urls;
  const redis = new Redis(url);
  const child = fork(PROGRAM, [library, url]);

  /** Runs checks on an empty server. */
  async function run(checks: Checks): Promise<Checked & {redisUs: number; bytes: number}> {
    await servers.clear();
    const [bytes, redisUs] = [await servers.memory(), await cpuUsOf(redis)];
    child.send(checks);
    const [checked] = (await once(child, 'message')) as [Checked];
    return {
      ...checked,
      redisUs: (await cpuUsOf(redis)) - redisUs,
      bytes: (await servers.memory()) - bytes,
    };
  }

  try {
    await once(child, 'message');
    await run({count: COUNT, names: NAMES, limit: NEVER_REACHED});
    const many = await run({count: COUNT, names: NAMES, limit: NEVER_REACHED});
    const one = await run({count: COUNT, names: 1, limit: NEVER_REACHED});
    const first = await run({count: NAMES, names: NAMES, limit: 100});
    const used = await run({count: 20 * NAMES, names: NAMES, limit: 100});
    return {
      'checks a second, 10,000 names': (1000 * COUNT) / many.ms,
      'µs of the process for each': many.cpuUs / COUNT,
      'µs of Redis for each': many.redisUs / COUNT,
      'checks a second, one name': (1000 * COUNT) / one.ms,
      'checks a second, 20 of 100 used': (1000 * 20 * NAMES) / used.ms,
      'bytes for a name, 1 call': first.bytes / NAMES,
      'bytes for a name, 20 of 100 used': used.bytes / NAMES,
    };
  } finally {
    child.kill('SIGKILL');
    redis.disconnect();
  }
}
