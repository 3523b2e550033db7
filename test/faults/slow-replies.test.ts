import {expect} from 'chai';
import {Locker, LockTimeoutError, QuorumError} from 'holdfast';
import {Redlock} from 'holdfast/redlock';
import {setTimeout as delay} from 'node:timers/promises';

import {concurrentTests} from '../support/concurrent-tests.js';
import {rejectionOf} from '../support/rejection.js';
import {inMs} from '../support/in-ms.js';
import {newName} from '../support/names.js';
import {Nodes} from '../support/nodes.js';

// Each reply takes longer than a twentieth of the TTL, after which a node counts as slow. The
// TTL is so long because a busy machine can stall this process, and its proxies, for over 500 ms.
const TTL_MS = 3000;
const DELAY_MS = 0.06 * TTL_MS;

// The tests of nodes that hang have their own TTLs and timeouts.
const DELAY_BEFORE_HANG_MS = 60;

async function startDistant(count: number): Promise<Nodes> {
  const nodes = await Nodes.start(count);
  for (const proxy of nodes.proxies) proxy.delay(DELAY_BEFORE_HANG_MS);
  return nodes;
}

for (const count of [1, 3]) {
  describe(`${count} distant node${count === 1 ? '' : 's'}, with a TTL of a few round trips`, () => {
    const together = concurrentTests();
    let nodes: Nodes;
    let locker: Locker;
    let redlock: Redlock;

    before(async () => {
      nodes = await Nodes.start(count);
      locker = new Locker(nodes.connectThroughProxies(), {ttlMs: TTL_MS});
      redlock = new Redlock(nodes.connectThroughProxies(), {retryCount: 0});
      // The clients log in before the delay begins. Otherwise the login would use most of the 2 s
      // that Redlock allows for its first attempt.
      await locker.using(newName(), () => {});
      await redlock.using([newName()], TTL_MS, async () => {});
      for (const proxy of nodes.proxies) proxy.delay(DELAY_MS);
    });

    after(async () => {
      await locker?.close();
      await nodes?.stop();
    });

    /** Returns another locker that has logged in, which takes new clients about half a TTL. */
    async function otherLocker(): Promise<Locker> {
      const other = new Locker(nodes.connectThroughProxies(), {ttlMs: TTL_MS});
      await other.using(newName(), {ttlMs: 10 * TTL_MS}, () => {});
      return other;
    }

    it('grant, extend and release locks at the first attempt', async () => {
      const lock = await locker.tryAcquire(newName());
      await lock?.extend();
      await lock?.announce('here');

      expect(await lock?.release()).to.equal(true);
    });

    together('keep locks for longer than their TTL', async () => {
      const name = newName();
      const lock = await locker.acquire(name);
      const waiting = locker.acquire(name, {timeoutMs: 2 * TTL_MS});

      const busy = await waiting.then(
        () => 'acquired',
        ({name: kind}: Error) => kind,
      );

      expect(busy).to.equal('LockTimeoutError');
      expect(await lock.release()).to.equal(true);
    });

    together('are not taken for down while somebody else holds the lock', async () => {
      await using other = await otherLocker();
      const name = newName();
      await using _ = await locker.acquire(name);
      const warnings: unknown[] = [];
      const listener = (warning: unknown): void => void warnings.push(warning);
      process.on('warning', listener);

      const timeouts = [0.7, 0.8, 0.9, 1, 1.4].map((share) => share * TTL_MS);
      const waiting = timeouts.map((timeoutMs) => rejectionOf(other.acquire(name, {timeoutMs})));
      await delay(0.5 * TTL_MS);
      // Too short for a reply, but others of its process know.
      waiting.push(rejectionOf(other.acquire(name, {timeoutMs: DELAY_MS / 2})));
      const errors = await Promise.all(waiting);
      process.off('warning', listener);

      for (const error of errors) expect(error).to.be.an.instanceOf(LockTimeoutError);
      expect(warnings).to.deep.equal([]);
    });

    together(
      'are not taken for down when the lock is passed on just before the timeout',
      async () => {
        await using other = await otherLocker();
        const name = newName();
        const lock = await locker.acquire(name);
        const next = other.acquire(name);
        const waiting = rejectionOf(locker.acquire(name, {timeoutMs: 0.5 * TTL_MS}));
        await delay(0.48 * TTL_MS);
        await lock.release();

        expect(await waiting).to.be.an.instanceOf(LockTimeoutError);
        await (await next).release();
      },
    );

    together('work with the class of redlock 5', async () => {
      const lock = await redlock.acquire([newName()], TTL_MS);
      await redlock.extend(lock, TTL_MS);
      await redlock.release(lock);

      expect(await redlock.using([newName()], TTL_MS, async () => 'done')).to.equal('done');
    });
  });
}

describe('distant nodes that hang', () => {
  const together = concurrentTests();

  for (const count of [1, 3]) {
    together(
      `are taken for down when they stop replying while a caller waits, with ${count} of them`,
      async () => {
        await using nodes = await startDistant(count);
        // A reply would be of use for as long as this TTL.
        const ttlMs = 30_000;
        await using locker = new Locker(nodes.connectThroughProxies());
        await using other = new Locker(nodes.connectThroughProxies(), {ttlMs});
        const name = newName();
        await using _ = await locker.acquire(name, {ttlMs});
        const waiting = rejectionOf(other.acquire(name, {timeoutMs: 2000}));
        await delay(500);
        for (const proxy of nodes.proxies) proxy.hold();

        const error = await waiting;
        for (const proxy of nodes.proxies) proxy.release();

        expect(error).to.be.an.instanceOf(QuorumError);
      },
    );

    together(`are waited for until the timeout of the caller, with ${count} of them`, async () => {
      await using nodes = await startDistant(count);
      await using patient = new Locker(nodes.connectThroughProxies(), {ttlMs: 30_000});
      await patient.using(newName(), () => {});
      for (const proxy of nodes.proxies) proxy.hold();

      const tookMs = await inMs(() => rejectionOf(patient.acquire(newName(), {timeoutMs: 1500})));
      for (const proxy of nodes.proxies) proxy.release();

      expect(tookMs).to.be.within(1490, 9000);
    });
  }
});
