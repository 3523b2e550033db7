import {expect} from 'chai';
import {symlink} from 'node:fs/promises';

import {blocksOf} from '../support/pages/code-blocks.ts';
import {Project} from '../support/project.ts';
import {ROOT} from '../support/root.ts';
import {call} from '../support/servers/group.ts';
import {startRedis} from '../support/servers/start-redis.ts';
import {startSentinel} from '../support/servers/start-sentinel.ts';
import {installTool} from '../support/tools.ts';
import {until} from '../support/until.ts';
import {installMock} from '../testing/support/ioredis-mock.ts';

const GUIDE: Readonly<Record<string, string>> = Object.fromEntries(
  blocksOf('docs/guides/testing.md').map(({file, code}) => [file, code]),
);

const IMPORTS = `
import {Locker} from 'holdfast';
import {LeaderElection} from 'holdfast/election';
import Redlock from 'holdfast/redlock';
import {tryIncrement} from 'holdfast/utilities';
import Redis from 'ioredis';`;

const REQUIRES = `
const {Locker} = require('holdfast');
const {LeaderElection} = require('holdfast/election');
const Redlock = require('holdfast/redlock').default;
const {tryIncrement} = require('holdfast/utilities');
const Redis = require('ioredis');`;

/** An application that knows nothing of the mock, and its test. */
const APPLICATION = `
// Without the mock, the client must reach no server.
const redis = new Redis({path: 'no-server.sock'});
const locker = new Locker(redis);
afterAll(() => locker.close());

test('sells each seat once', async () => {
  const sell = () => tryIncrement(redis, 'seats', 1, 20);
  await redis.set('seats', 1);
  await Promise.all([
    locker.using(['a', 'b'], sell),
    new Redlock([redis]).using(['lock:a'], 60_000, sell),
  ]);
  for await (const term of new LeaderElection(locker, 'seller').terms()) {
    await sell();
    break;
  }
  expect(await redis.get('seats')).toBe('4');
});`;

const MAPPER = {moduleNameMapper: {'^ioredis$': 'ioredis-mock'}};

describe('the installed package in a test runner', function () {
  this.timeout(120_000);

  let project: Project;

  before(async () => {
    const [withMock, withJest, withVitest] = await Promise.all([
      installMock(),
      installTool('jest@30.5.2'),
      installTool('vitest@5.1.2'),
    ]);
    project = await Project.create(withMock);
    const packages = {
      'ioredis-mock': withMock,
      jest: withJest,
      vitest: withVitest,
      redis: `${ROOT}node_modules`,
      'wasmoon-lua5.1': `${ROOT}node_modules`,
    };
    for (const [name, modules] of Object.entries(packages)) {
      await symlink(`${modules}/${name}`, `${project.folder}/node_modules/${name}`);
    }
    await project.write(GUIDE);
  });

  after(() => project[Symbol.asyncDispose]());

  /** Runs one test file, which must pass and leave no open handle. */
  async function runInJest(file: string, code: string, config: object = {}): Promise<void> {
    await project.write({[file]: code});
    const printed = await project.run(process.execPath, [
      ...(file.endsWith('.mjs') ? ['--experimental-vm-modules'] : []),
      'node_modules/jest/bin/jest.js',
      `--config=${JSON.stringify({transform: {}, testTimeout: 30_000, ...config})}`,
      '--detectOpenHandles',
      '--json',
      file,
    ]);
    const {openHandles} = JSON.parse(printed) as {openHandles: readonly Error[]};
    const ours = openHandles
      // A timer of an open locker can fire, and set an immediate, at the moment when Jest looks.
      .filter(({message}) => message !== 'Immediate')
      // The package `redis` leaves a handle of its own when it is loaded.
      .filter(({stack = ''}) => !stack.includes('command-deadlines'));
    expect(ours.map(({stack}) => stack).join('\n')).to.equal('');
  }

  describe('works with ioredis-mock and the setup file of the guide, and leaves no open handle', () => {
    const setupFiles = ['./setup-holdfast.cjs'];

    it('with `jest.mock`, also after `jest.resetModules`', async () => {
      const mocking = `jest.mock('ioredis', () => require('ioredis-mock')); jest.resetModules();`;

      await runInJest('mock.test.cjs', mocking + REQUIRES + APPLICATION, {setupFiles});
    });

    it('with `moduleNameMapper` in CommonJS', async () => {
      await runInJest('mapper.test.cjs', REQUIRES + APPLICATION, {...MAPPER, setupFiles});
    });

    it('with `moduleNameMapper` in ES modules', async () => {
      const config = {...MAPPER, setupFiles: ['./setup-holdfast.mjs']};

      await runInJest('mapper.test.mjs', IMPORTS + APPLICATION, config);
    });

    it('with `vi.mock`', async () => {
      await project.write({
        'vitest.config.mjs': `export default {test: {setupFiles: ['./setup-holdfast.mjs']}};`,
        'vi.test.mjs': `import {afterAll, expect, test, vi} from 'vitest';
          vi.mock('ioredis', () => import('ioredis-mock'));
          ${IMPORTS}${APPLICATION}`,
      });

      await project.run(process.execPath, ['node_modules/vitest/vitest.mjs', 'run', 'vi.test.mjs']);
    });
  });

  it('lets all fake timers end when no lock is held', async () => {
    await using group = await startSentinel('primary', 60_000);
    const url = JSON.stringify(group.master.url);
    const sentinels = JSON.stringify(group.sentinels.map(({host, port}) => ({host, port})));

    await runInJest(
      'timers.test.cjs',
      `${REQUIRES}
      const {setTimeout: sleep} = require('node:timers/promises');
      const doNotFake = ['Date', 'performance', 'nextTick', 'setImmediate'];

      async function runAllTimersAfter(client, use) {
        await client.ping();
        jest.useFakeTimers({doNotFake, timerLimit: 100});
        try {
          await use(client);
          // The reply to the last request comes in real time, and comes before this one.
          await client.ping();
          await jest.runAllTimersAsync();
        } finally {
          jest.useRealTimers();
          await (client.quit?.() ?? client.close());
        }
      }

      test('after a wait', () => runAllTimersAfter(new Redis(${url}), async (redis) => {
        const first = await new Locker(redis).acquire('wait');
        const waiting = new Locker(redis).using('wait', () => {});
        while (!(await redis.exists('{lock:wait}:queue'))) await sleep(5);
        await first.release();
        await waiting;
      }));

      test('with a pool', async () => {
        const pool = require('redis').createClientPool({url: ${url}});
        await pool.connect();
        await runAllTimersAfter(pool, () => new Locker(pool).using('pool', () => {}));
      });

      test('with replicas', () => runAllTimersAfter(new Redis(${url}), async (redis) => {
        const locker = new Locker(redis, {replicas: 1});
        await locker.using('replicas', () => {});
      }));

      test('with Sentinel', () => {
        const redis = new Redis({name: 'primary', sentinels: ${sentinels}});
        return runAllTimersAfter(redis, () => new Redlock([redis]).using(['a'], 60_000, () => {}));
      });`,
    );
  });

  it("begins each test afresh, also after a restart of Redis, with the guide's settings", async () => {
    await using server = await startRedis();
    const test = `test('begins afresh', async () => {
      await locker.acquire('a', {timeoutMs: 2000});
      await locker.rateLimit('b', {limit: 1, windowMs: 600_000}).wait({timeoutMs: 2000});
    });`;
    await project.write({
      'development.mts': `import {Redis} from 'ioredis';
        import {after, test} from 'node:test';
        const redis = new Redis('${server.url}');
        after(() => redis.disconnect());
        ${GUIDE['development.ts']}
        ${test}
        test('sees a restart', async () => {
          await redis.set('restart', 'now');
          await new Promise((resolve) => redis.once('ready', resolve));
        });
        ${test}`,
    });

    await Promise.all([
      project.run(process.execPath, ['development.mts']),
      until(async () => (await call(server, 'GET', 'restart')) === 'now').then(() =>
        server.restart(),
      ),
    ]);
  });
});
