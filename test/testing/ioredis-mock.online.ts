import {expect} from 'chai';
import type {Redis} from 'ioredis';
import {createRequire} from 'node:module';
import {mock} from 'node:test';

import {IOREDIS_MOCK_HOOK} from '../../src/common/runtime/ioredis-mock-hook.ts';
import {LeaderElection} from '../../src/election/index.ts';
import {Locker} from '../../src/index.ts';
import {Redlock} from '../../src/redlock/index.ts';
import {supportIoredisMock} from '../../src/testing/index.ts';
import * as utilities from '../../src/utilities/index.ts';
import {expectMembers} from '../support/clients/expect-members.ts';
import {namesOf} from '../support/listed.ts';
import {read} from '../support/pages/pages.ts';
import {until} from '../support/until.ts';
import {installMock, MOCK_VERSIONS} from './support/ioredis-mock.ts';

for (const version of MOCK_VERSIONS) {
  describe(`ioredis-mock ${version}`, () => {
    let Mock: typeof Redis;
    /** Each test has its own data, because mocks share theirs by port. */
    let port = 10_000;
    let redis: Redis;
    let locker: Locker;
    /** A locker on a second mock with the same data. */
    let other: Locker;

    before(async () => {
      Mock = createRequire(await installMock(version))('ioredis-mock') as typeof Redis;
    });

    beforeEach(() => {
      supportIoredisMock();
      port += 1;
      redis = new Mock({port});
      locker = new Locker(redis, {ttlMs: 60_000});
      other = new Locker(new Mock({port}), {ttlMs: 60_000});
    });

    afterEach(async () => {
      mock.timers.reset();
      await Promise.all([locker.close({waitMs: 0}), other.close({waitMs: 0})]);
      Reflect.deleteProperty(globalThis, IOREDIS_MOCK_HOOK);
    });

    it('has the undocumented members that holdfast uses', () => {
      const entries = 'testing/ioredis-mock/mock-entries.ts';

      expectMembers({mock: new Mock({port, keyPrefix: 'app:'})}, [
        ['mock.keyData', 'string', 'redis/clients/ioredis-mock.ts'],
        ['mock.channels', 'object', 'testing/ioredis-mock/support.ts'],
        ['mock.options.keyPrefix', 'string', entries],
        ['mock.data.get', 'function', entries],
        ['mock.data.set', 'function', entries],
        ['mock.data.delete', 'function', entries],
        ['mock.data.has', 'function', entries],
        ['mock.data.keys', 'function', entries],
        ['mock.expires.get', 'function', entries],
        ['mock.expires.set', 'function', entries],
      ]);
    });

    it('is refused without the set-up, by an error that has the lines of the guide', () => {
      Reflect.deleteProperty(globalThis, IOREDIS_MOCK_HOOK);
      const lines = read('docs/guides/testing.md').match(/^.*supportIoredisMock.*;$/gm) ?? [];

      expect(lines).to.have.lengthOf(3);
      for (const line of lines)
        expect(() => new Locker(new Mock({port}))).to.throw(TypeError, line);
    });

    it('shares its locks with the mocks that share its data', async () => {
      await using duplicate = new Locker(redis.duplicate());
      await using elsewhere = new Locker(new Mock({port: 6380}));
      await locker.acquire('é');

      expect(await other.tryAcquire('é')).to.be.undefined;
      expect(await duplicate.tryAcquire('é')).to.be.undefined;
      expect(await elsewhere.using('é', () => 'free')).to.equal('free');
    });

    it('passes a lock to a waiter, and still serves the application', async () => {
      const first = await locker.acquire('a');
      const waiting = other.acquire('a');
      await until(async () => (await redis.exists('{lock:a}:queue')) === 1);

      await first.release();

      expect((await waiting).fence).to.be.above(first.fence);
      expect(await redis.set('b', '1')).to.equal('OK');
    });

    it('shows the key of a lock, and respects a key of the application', async () => {
      await locker.acquire('a');
      await redis.set('lock:b', 'somebody', 'PX', 60_000);

      expect(await redis.pttl('lock:a')).to.be.within(1, 60_000);
      expect(await locker.tryAcquire('b')).to.be.undefined;
    });

    it('frees locks with `flushall`', async () => {
      await locker.acquire('a');

      await new Mock({port}).flushall();

      expect(await other.tryAcquire('a')).to.not.be.undefined;
    });

    it('applies its `keyPrefix`', async () => {
      await using prefixed = new Locker(new Mock({port, keyPrefix: 'app:'}));
      await locker.acquire('b');

      await prefixed.using(['a', 'b'], async () => {
        expect(await redis.exists('app:lock:a')).to.equal(1);
        expect(await namesOf(prefixed)).to.have.members(['a', 'b']);
        expect(await namesOf(locker)).to.deep.equal(['b']);
      });
    });

    it('serves as several nodes, and as a Cluster', async () => {
      await using quorum = new Locker([7001, 7002, 7003].map((each) => new Mock({port: each})));
      await using cluster = new Locker(new Mock.Cluster([{port: 7004}]));

      expect(await quorum.using('a', () => cluster.using('a', () => 'done'))).to.equal('done');
    });

    it('serves readers and semaphores', async () => {
      await locker.acquire('a', {mode: 'shared'});
      await other.acquire('a', {mode: 'shared'});
      await locker.semaphore('b', {permits: 1}).acquire();

      expect(await other.tryAcquire('a')).to.be.undefined;
      expect(await other.semaphore('b', {permits: 1}).tryAcquire()).to.be.undefined;
    });

    it('serves `once`, jobs and rate limits', async () => {
      const job = {windowMs: 60_000, maxHoldMs: 60_000};
      const limit = {limit: 1, windowMs: 60_000};
      await locker.once('a', () => 'première', {keepMs: 60_000});
      await locker.runIfDue('b', job, () => {});
      await locker.rateLimit('c', limit).wait();

      expect(await other.once('a', () => 'second', {keepMs: 60_000})).to.equal('première');
      expect(await other.runIfDue('b', job, () => {})).to.be.false;
      expect(await other.rateLimit('c', limit).tryStart()).to.include({allowed: false});
    });

    it('serves `steal`, `inspect` and `forceRelease`', async () => {
      const first = await locker.acquire('a');

      await other.steal('a', {graceMs: 0});

      await until(() => first.signal.aborted);
      expect(await locker.inspect('a')).to.include({isHeld: true});
      expect(await locker.forceRelease('a')).to.be.true;
    });

    it('serves an election', async () => {
      for await (const _ of new LeaderElection(locker, 'a').terms()) {
        expect(await new LeaderElection(other, 'a').leader()).to.not.be.undefined;
        break;
      }
    });

    it('serves holdfast/redlock', async () => {
      const redlock = new Redlock([redis]);

      const lock = await (await redlock.acquire(['a'], 60_000)).extend(70_000);
      expect(await redis.get('a')).to.equal(lock.value);
      await lock.release();

      expect(await redis.get('a')).to.be.null;
    });

    it('gives the utilities the data of the application, of every type', async () => {
      await redis.set('text', 18, 'EX', 60);
      await redis.rpush('list', 'é');
      await redis.hset('hash', 'é', 1);
      await redis.sadd('set', 'é');
      await redis.zadd('sorted', 2, 'é');
      const scripts = new utilities.ScriptManager(redis);
      scripts.register(
        'add',
        `redis.call('SADD', KEYS[1], 'ü') return redis.call('ZADD', KEYS[2], 1, 'ü')`,
      );

      await utilities.tryIncrement(redis, 'text', 2, 20);
      await utilities.circularBufferAdd(redis, 'list', 'ü', 5);
      await utilities.hashSetIfGreater(redis, 'hash', 'ü', 2);
      await scripts.exec('add', ['set', 'sorted'], []);

      expect(await redis.get('text')).to.equal('20');
      expect(await redis.ttl('text')).to.be.within(1, 60);
      expect(await redis.lrange('list', 0, -1)).to.deep.equal(['é', 'ü']);
      expect(await redis.hgetall('hash')).to.deep.equal({é: '1', ü: '2'});
      expect(await redis.smembers('set')).to.have.members(['é', 'ü']);
      expect(await redis.zrange('sorted', '0', '-1')).to.deep.equal(['ü', 'é']);
    });

    it('leaves alone a key that is only read', async () => {
      const bytes = Buffer.from([0xff, 0xfe]);
      await redis.set('a', bytes);

      await utilities.setIfNotExistsWithTTL(redis, 'a', 'b', 60_000);

      expect(await redis.getBuffer('a')).to.deep.equal(bytes);
      expect(await utilities.listPopWithMinSize(redis, 'list', 0)).to.be.null;
      expect(await redis.keys('*')).to.deep.equal(['a']);
    });

    for (const date of ['1970-01-01', '2020-01-01']) {
      it(`follows a later test into the fake date ${date}`, async () => {
        await locker.using('a', () => {});
        await redis.flushall();
        await redis.set('data', 'of the application');
        mock.timers.enable({apis: ['Date'], now: new Date(date)});
        await using late = new Locker(new Mock({port}), {ttlMs: 60_000, keepAlive: false});

        const lock = await late.acquire('a', {timeoutMs: 2000});

        expect(await redis.pttl('lock:a')).to.equal(60_000);
        await lock.release();
      });
    }
  });
}
