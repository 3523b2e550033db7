import {expect} from 'chai';
import {Locker} from 'holdfast';
import {Redis} from 'ioredis';
import {connect} from 'node:net';
import {createInterface} from 'node:readline';

import {Deferred} from '../support/deferred.js';
import type {RedisServer} from '../support/servers/redis-server.js';
import {startRedis} from '../support/servers/start-redis.js';
import {rejectionOf} from '../support/rejection.js';
import {until} from '../support/until.js';
import {codeBlocks, type CodeBlock} from '../support/pages/code-blocks.js';
import {environmentOf, installedCopyOf, transpilePages} from '../support/pages/compiled-pages.js';
import {Programs, type Program} from '../support/pages/programs.js';
import {expectOneAtATime} from './examples/support/runs.js';

const PATIENCE_MS = 20_000;

type WriteReportIfDue = (locker: Locker, writeReport: () => Promise<void>) => Promise<void>;

/** Lets a test choose the hour, the day and the TTL, and makes a leader check more often. */
const withTimeOfTest = (block: CodeBlock): CodeBlock => ({
  ...block,
  code: block.code
    .replace('Date.now()', "Number(process.env['HOUR']) * HOUR_MS")
    .replace(
      'new Locker(redis)',
      "new Locker(redis, {ttlMs: Number(process.env['TTL_MS'] ?? 10_000)})",
    )
    .replace(
      'new Date()',
      "new Date(new URL(import.meta.url).searchParams.get('day') ?? '2030-01-01')",
    )
    .replace(/(?<=CHECK_EVERY_MS = )[\d_]+/, '50'),
});

async function stop({child, exit}: Program): Promise<void> {
  child.kill('SIGTERM');
  expect(await exit).to.equal(0);
}

describe('the recipes for scheduled jobs', () => {
  let folder: string;
  let server: RedisServer;
  let redis: Redis;
  let programs: Programs;

  before(async () => {
    const blocks = codeBlocks
      .filter(({file}) => file === 'daily.ts' || file === 'hourly.ts')
      .map((block) => withTimeOfTest(block));
    folder = await transpilePages('scheduled-jobs', blocks);
    server = await startRedis();
    redis = new Redis(server.url);
    programs = new Programs(await installedCopyOf(folder), environmentOf([server]));
  });

  beforeEach(async () => {
    await redis.flushall();
  });

  afterEach(() => programs.killAll());

  after(async () => {
    redis.disconnect();
    await server.stop();
  });

  /** Resolves when the leader has asked twice for the lock of an hour, so one check is complete. */
  async function hasChecked(hour: number): Promise<void> {
    // `monitor()` of ioredis throws if the first command arrives together with the reply to MONITOR.
    const monitor = connect(server.port, server.host);
    monitor.write('MONITOR\r\n');
    const request = new RegExp(`"eval(?:sha)?" .*"lock:clean-up:${hour}"`, 'i');
    let requests = 0;
    createInterface({input: monitor}).on('line', (line) => {
      if (request.test(line)) requests += 1;
    });
    await until(() => requests > 2, PATIENCE_MS).finally(() => monitor.destroy());
  }

  it('write the daily report once, and again only after a failure', async () => {
    const {writeReportIfDue} = (await import(`${folder}daily.js`)) as {
      writeReportIfDue: WriteReportIfDue;
    };
    const runs: string[] = [];
    /** Makes one attempt on a machine that stops afterwards. */
    const attempt = async (name: string, work = async (): Promise<void> => {}): Promise<void> => {
      await using locker = new Locker(redis);
      await writeReportIfDue(locker, () => {
        runs.push(name);
        return work();
      });
    };
    const failure = new Error('The database is down');
    const end = new Deferred<void>();

    const error = await rejectionOf(attempt('failed', () => Promise.reject(failure)));
    const second = attempt('succeeded', () => end.promise);
    await until(() => runs.length === 2);
    await attempt('meanwhile');
    end.resolve();
    await second;
    await attempt('afterwards');

    expect(error).to.equal(failure);
    expect(runs).to.deep.equal(['failed', 'succeeded']);
    expect(await redis.ttl('lock:report:2030-01-01')).to.be.above(86_400);
  });

  it("begin no daily report while yesterday's report is still being written", async () => {
    await using one = new Locker(redis);
    await using other = new Locker(redis);
    const runs: string[] = [];
    const end = new Deferred<void>();
    async function attempt(locker: Locker, day: string, work?: Promise<void>): Promise<void> {
      const {writeReportIfDue} = (await import(`${folder}daily.js?day=${day}`)) as {
        writeReportIfDue: WriteReportIfDue;
      };
      await writeReportIfDue(locker, async () => {
        runs.push(day);
        await work;
        runs.push('end');
      });
    }

    const late = attempt(one, '2030-01-01', end.promise);
    await until(() => runs.length === 1);
    await attempt(other, '2030-01-02');
    end.resolve();
    await late;
    await attempt(other, '2030-01-02');

    expect(runs).to.deep.equal(['2030-01-01', 'end', '2030-01-02', 'end']);
  });

  it('run the hourly job once in each hour, although the leader changes', async () => {
    const first = programs.run('hourly', {HOUR: '1'});
    await until(() => first.lines.length === 1, PATIENCE_MS);
    const second = programs.run('hourly', {HOUR: '1'});
    await stop(first);
    await hasChecked(1);
    const third = programs.run('hourly', {HOUR: '2'});
    await stop(second);
    await until(() => third.lines.length === 1, PATIENCE_MS);
    await hasChecked(2);

    expect([first.lines, second.lines, third.lines]).to.deep.equal([
      ['cleaned up'],
      [],
      ['cleaned up'],
    ]);
  });

  it("begin no hourly job while the last hour's job goes on in a leader that stops", async () => {
    const old = programs.run('hourly', {HOUR: '1', CLEAN_UP_MS: '3000'});
    await until(() => old.lines.length > 0, PATIENCE_MS);
    const next = programs.run('hourly', {HOUR: '2', CLEAN_UP_MS: '0'});

    await stop(old);
    await until(() => next.lines.includes('cleaned up'), PATIENCE_MS);

    expectOneAtATime([...old.lines, ...next.lines], 'clean-up');
  });

  it('try the hourly job again until it succeeds', async () => {
    const leader = programs.run('hourly', {HOUR: '1', FAILURES: '2'}, 'ignore');

    await until(() => leader.lines.length === 3, PATIENCE_MS);
    await hasChecked(1);

    expect(leader.lines).to.deep.equal(['failed', 'failed', 'cleaned up']);
  });

  it('keep a leader running through an outage of Redis', async () => {
    await using own = await startRedis();
    const leader = programs.run('hourly', {HOUR: '1', REDIS_0: own.url, TTL_MS: '1500'}, 'ignore');
    await until(() => leader.lines.length === 1, PATIENCE_MS);

    await own.restart();

    // Redis has forgotten that the job was done.
    await until(() => leader.lines.length === 2, PATIENCE_MS);
    await own.kill();
    await stop(leader);
  });
});
