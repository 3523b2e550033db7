import {expect} from 'chai';
import {Locker, LockLostError, QuorumError, type Lock} from '../../src/index.ts';
import {ExecutionError, Redlock, type RedlockAbortSignal} from '../../src/redlock/index.ts';
import type {MemoryRedis} from '../../src/testing/index.ts';

import {MemoryNodes} from '../support/memory-nodes.ts';
import {at} from '../support/nodes.ts';
import {rejectionOf} from '../support/rejection.ts';

const GRACE_MS = 10_000;

describe('when a locker steals from holdfast/redlock,', () => {
  const nodes = new MemoryNodes();
  let redis: MemoryRedis;
  let redlock: Redlock;
  let emitted: Error[];
  let stealing: Promise<Lock>;

  beforeEach(() => {
    redis = at(nodes.all, 0);
    redlock = new Redlock([redis]);
    emitted = [];
    redlock.on('error', (error: Error) => emitted.push(error));
  });

  /** Lets a thief ask for the lock, and waits for `ms`. */
  function steal(ms: number): Promise<void> {
    stealing = new Locker(redis, {keyPrefix: ''}).steal('a', {graceMs: GRACE_MS});
    return nodes.clock.sleep(ms);
  }

  const using = <T>(routine: (signal: RedlockAbortSignal) => Promise<T>): Promise<T> =>
    nodes.clock.until(redlock.using(['a'], 1000, routine));

  for (const dropsSettings of [false, true]) {
    const title = dropsSettings ? ', if an override of `acquire` drops the settings' : '';
    it(`a routine is asked to stop, keeps its lock, and returns its result${title}`, async () => {
      const acquire = redlock.acquire.bind(redlock);
      if (dropsSettings) redlock.acquire = (names, duration) => acquire(names, duration);

      const seen = await using(async (signal) => {
        const value = await redis.send('GET', ['a']);
        await steal(GRACE_MS / 2);
        return {isAborted: signal.aborted, hasKey: (await redis.send('GET', ['a'])) === value};
      });

      expect(seen).to.deep.equal({isAborted: true, hasKey: true});
      expect(emitted).to.deep.equal([]);
      await nodes.clock.until(stealing, 500);
    });
  }

  it('a routine that stops for its signal throws an error that names the theft', async () => {
    const error = await rejectionOf(
      using(async (signal) => {
        await steal(1000);
        if (signal.error !== undefined) throw signal.error;
      }),
    );

    expect(error).to.be.an.instanceOf(ExecutionError);
    expect(LockLostError.find(error)).to.include({isStolen: true});
    await nodes.clock.until(stealing, 500);
  });

  it('a routine that outlasts the grace period throws', async () => {
    const error = await rejectionOf(using(() => steal(GRACE_MS + 1000)));

    expect(error).to.be.an.instanceOf(ExecutionError);
    expect(String(LockLostError.find(error))).to.include('it was stolen');
    expect(String(emitted[0])).to.include('it was stolen');
  });

  it('a routine returns its result although Redis is silent at the release', async () => {
    expect(await using(() => steal(1000).then(() => (redis.pause(), 'done')))).to.equal('done');
  });

  it('a plain lock can be extended and released during the grace period', async () => {
    const lock = await nodes.clock.until(redlock.acquire(['a'], 60_000));
    await nodes.clock.until(steal(GRACE_MS / 2));

    await nodes.clock.until(lock.extend(60_000).then((extended) => extended.release()));

    expect(emitted).to.deep.equal([]);
    await nodes.clock.until(stealing, 500);
  });

  it('a plain lock whose release gets no reply blames Redis, and not the thief', async () => {
    const lock = await nodes.clock.until(redlock.acquire(['a'], 60_000));
    await nodes.clock.until(steal(GRACE_MS / 2));
    redis.pause();

    const error = await nodes.clock.until(rejectionOf(lock.release()));

    expect(error).to.have.property('cause').that.is.an.instanceOf(QuorumError);
  });

  it('a plain lock is lost after the grace period', async () => {
    const lock = await nodes.clock.until(redlock.acquire(['a'], 60_000));
    await nodes.clock.until(steal(GRACE_MS + 4000));

    const error = await nodes.clock.until(rejectionOf(lock.release()));

    expect(String(LockLostError.find(error))).to.include('it was stolen');
  });
});
