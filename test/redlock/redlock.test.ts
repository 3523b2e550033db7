import {expect} from 'chai';
import Default, {ExecutionError, Lock, Redlock, type ExecutionStats} from 'holdfast/redlock';
import {MemoryRedis} from 'holdfast/testing';
import {execFile} from 'node:child_process';
import {fileURLToPath} from 'node:url';
import {promisify} from 'node:util';

import {MemoryNodes} from '../support/memory-nodes.js';
import {newName} from '../support/names.js';
import {at, Nodes} from '../support/nodes.js';
import {rejectionOf} from '../support/rejection.js';
import {Original} from './support/original.js';

const leaving = fileURLToPath(new URL('workers/leaving.worker.js', import.meta.url));
const ONCE = {retryCount: 0};
const DAY_MS = 86_400_000;

describe('holdfast/redlock', () => {
  let nodes: Nodes;

  before(async () => {
    nodes = await Nodes.start(1);
  });

  after(() => nodes.stop());

  const create = (Class: typeof Redlock): Redlock => new Class(nodes.connect());

  for (const [title, Class] of Object.entries({original: Original, 'drop-in': Redlock})) {
    describe(`the ${title}`, () => {
      it('stores the value of a lock under the names themselves, for its duration', async () => {
        const names = [newName(), newName()];
        const redis = nodes.redis(0);

        const lock = await create(Class).acquire(names, 100 * DAY_MS);
        const ttls = await Promise.all(names.map((name) => redis.pttl(name)));

        expect(lock.resources).to.deep.equal(names);
        expect(await redis.mget(names)).to.deep.equal([lock.value, lock.value]);
        for (const ttl of ttls) expect(ttl).to.be.within(99 * DAY_MS, 100 * DAY_MS);
        await lock.release();
        expect(await redis.mget(names)).to.deep.equal([null, null]);
        expect(lock.expiration).to.equal(0);
      });

      it('takes numbers as names, and null for the settings', async () => {
        const redlock = create(Class);
        const name = Math.floor(1e12 * Math.random());

        const lock = await redlock.acquire([name as never], 10_000, null as never);

        expect(await nodes.redis(0).get(String(name))).to.equal(lock.value);
        await lock.release();
      });

      it('extends a lock, which keeps its value', async () => {
        const lock = await create(Class).acquire([newName()], 10_000);

        const extended = await lock.extend(60_000);

        expect(extended.value).to.equal(lock.value);
        expect(extended.expiration - Date.now()).to.be.within(50_000, 60_000);
        await extended.release();
      });

      it('returns the result of a routine, or throws its error, and releases the lock', async () => {
        const name = newName();
        const redlock = create(Class);
        const failure = new Error('failed');

        const result = await redlock.using([name], 10_000, async (signal) => signal.aborted);
        const error = await rejectionOf(
          redlock.using([name], 10_000, ONCE, () => Promise.reject(failure)),
        );

        expect([result, error]).to.deep.equal([false, failure]);
        expect(await nodes.redis(0).exists(name)).to.equal(0);
      });

      it('says which clients refused the lock, and emits their errors', async () => {
        const name = newName();
        await create(Class).acquire([name], 10_000);
        const redlock = create(Class);
        const emitted: Error[] = [];
        redlock.on('error', (error: Error) => emitted.push(error));

        const error = (await rejectionOf(redlock.acquire([name], 10_000, ONCE))) as ExecutionError;
        const [stats] = (await Promise.all(error.attempts)) as [ExecutionStats];

        expect(error.name).to.equal('ExecutionError');
        expect(error.message).to.equal(
          'The operation was unable to achieve a quorum during its retry window.',
        );
        expect([stats.membershipSize, stats.quorumSize, stats.votesFor.size]).to.deep.equal([
          1, 1, 0,
        ]);
        expect([...stats.votesAgainst.keys()]).to.deep.equal([...redlock.clients]);
        expect(emitted).to.include.members([...stats.votesAgainst.values()]);
        for (const each of emitted) expect(each.name).to.equal('ResourceLockedError');
      });

      it('says that a lock has expired that cannot be extended', async () => {
        const lock = await create(Class).acquire([newName()], 10_000);
        await lock.release();

        const error = await rejectionOf(lock.extend(10_000));

        expect(error).to.have.property('name', 'ExecutionError');
        expect(String(error)).to.equal('ExecutionError: Cannot extend an already-expired lock.');
      });

      it('lets a subclass or a test replace how it acquires locks', async () => {
        const redlock = create(Class);
        const acquired: string[][] = [];
        const plain = create(Class);
        redlock.acquire = (resources, ...rest) => {
          acquired.push(resources);
          return plain.acquire(resources, ...rest);
        };
        const name = newName();

        await redlock.using([name], 10_000, async () => {});

        expect(acquired).to.deep.equal([[name]]);
      });

      it('runs a routine that has nothing to lock', async () => {
        const redlock = create(Class);

        const result = await redlock.using([], 10_000, async (signal) => signal.aborted);
        const lock = await (await redlock.acquire([], 10_000)).extend(10_000);
        await lock.release();

        expect(result).to.equal(false);
      });

      it('takes settings that are fractions, or no numbers', async () => {
        const settings = {retryDelay: 1000 / 300, retryCount: 2, retryJitter: '5'} as object;
        const redlock = new Class(nodes.connect(), settings);
        const name = newName();
        await redlock.acquire([name], 10_000);

        const error = await rejectionOf(redlock.acquire([name], 10_000));

        expect(error).to.have.property('name', 'ExecutionError');
      });

      it('can be created with a client that is never used', () => {
        expect(new Class([{on() {}} as never]).clients.size).to.equal(1);
      });

      it('releases a lock that another process has acquired, given its value', async () => {
        const name = newName();
        const {resources, value} = await create(Class).acquire([name], 10_000);

        await create(Class).release({resources, value} as Lock);

        expect(await nodes.redis(0).exists(name)).to.equal(0);
      });

      it('leaves a lock that was not released when it quits', async () => {
        const name = newName();
        const redlock = create(Class);
        await redlock.acquire([name], 10_000);

        await redlock.quit();

        expect(await nodes.redis(0).pttl(name)).to.be.above(5000);
      });
    });
  }

  it('is the default export too', () => {
    expect(Default).to.equal(Redlock);
  });

  it('lets its process end while a lock is held', async () => {
    const name = newName();

    const {stdout} = await promisify(execFile)(
      process.execPath,
      [leaving, nodes.server(0).url, name],
      {timeout: 8000},
    );

    expect(stdout).to.equal('done\n');
    expect(await nodes.redis(0).pttl(name)).to.be.above(40_000);
  });

  it('locks a name once that is given twice', async () => {
    const name = newName();

    const lock = await create(Redlock).acquire([name, name], 10_000);

    expect(lock.resources).to.deep.equal([name]);
    await lock.release();
  });

  it('says what to use in place of a mock when that is used', async () => {
    const redlock = new Redlock([{on() {}} as never]);

    expect(String(await rejectionOf(redlock.acquire(['a'], 10_000)))).to.include('MemoryRedis');
  });

  it('works with a `MemoryRedis`, which has nothing to close', async () => {
    const redlock = new Redlock([new MemoryRedis()]);
    const lock = await redlock.acquire(['a'], 10_000);

    await lock.release();

    await redlock.quit();
  });

  it('refuses invalid arguments before anything is sent', async () => {
    const redlock = create(Redlock);
    const calls = [
      () => redlock.acquire('a' as unknown as string[], 10_000),
      () => redlock.acquire(['a'], 0.5),
      () => redlock.acquire(['a'], 10_000, {retryCount: -2}),
      () => redlock.using(['a'], 10_000, {db: 1} as object, async () => {}),
      () => redlock.using(['a'], 10_000, undefined as unknown as () => void),
      async () => new Redlock([]),
      async () => new Redlock(redlock.clients, {}, {acquireScript: 'return 1'}),
    ];

    for (const call of calls) {
      const error = await rejectionOf(call());
      expect(error instanceof TypeError || error instanceof RangeError, String(error)).to.be.true;
    }
    expect(await nodes.redis(0).exists('a')).to.equal(0);
  });
});

describe('holdfast/redlock, in virtual time,', () => {
  const nodes = new MemoryNodes();
  let redis: MemoryRedis;
  let redlock: Redlock;

  beforeEach(() => {
    redis = at(nodes.all, 0);
    redlock = new Redlock([redis]);
  });

  it('gives up soon after its retry window when Redis does not reply', async () => {
    await nodes.clock.until(redlock.using(['warm-up'], 10_000, async () => {}));
    redis.pause();

    const error = await nodes.clock.until(rejectionOf(redlock.acquire(['a'], 10_000, ONCE)), 2100);

    expect(error).to.be.an.instanceOf(ExecutionError);
  });

  it('acquires a lock although one of three nodes is blocked by somebody else', async () => {
    await redis.send('SET', ['a', 'other', 'PX', '250']);
    await at(nodes.all, 1).send('SET', ['a', 'other', 'PX', '60000']);

    const {value} = await nodes.clock.until(new Redlock(nodes.all).acquire(['a'], 10_000));

    expect(await nodes.send('GET', 'a')).to.deep.equal([value, 'other', value]);
  });

  it('returns a lock with its full duration, however long it has waited', async () => {
    await redis.send('SET', ['a', 'other', 'PX', '900']);

    const lock = await nodes.clock.until(redlock.acquire(['a'], 500));

    expect(lock.expiration - Date.now()).to.be.within(450, 500);
  });

  it('aborts the signal before the lock can expire, and throws the error of the routine', async () => {
    const failure = new Error('failed');
    let reason: Error | undefined;
    const section = redlock.using(['a'], 1000, async (signal, {lock}) => {
      await redis.send('SET', ['a', 'thief', 'PX', '60000']);
      await nodes.clock.sleep(900);
      expect(signal.aborted).to.equal(true);
      reason = signal.error;
      expect(lock.expiration).to.equal(0);
      throw failure;
    });

    expect(await nodes.clock.until(rejectionOf(section))).to.equal(failure);
    expect(reason).to.be.an.instanceOf(ExecutionError);
  });

  it('rejects at once when a lock was lost', async () => {
    const lock = await nodes.clock.until(redlock.acquire(['a'], 10_000));
    await redis.send('DEL', ['a']);
    const calls: readonly (() => Promise<unknown>)[] = [
      () => lock.release(),
      () => lock.extend(1000),
      () => redlock.using(['b'], 1000, ONCE, () => redis.send('DEL', ['b'])),
      () => new Lock(redlock, ['a'], 'unknown', [], 0).release(),
    ];

    for (const call of calls) {
      expect(await nodes.clock.until(rejectionOf(call()), 10)).to.be.an.instanceOf(ExecutionError);
    }
  });
});
