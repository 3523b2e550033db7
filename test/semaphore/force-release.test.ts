import {expect} from 'chai';
import {LockLostError} from '../../src/index.ts';

import {Scene, TAKEOVERS} from '../recovery/support/takeovers.ts';
import {newName} from '../support/names.ts';
import {at} from '../support/nodes.ts';
import {TestLocker} from '../support/test-locker.ts';
import {layouts} from '../support/topologies.ts';
import {until} from '../support/until.ts';

describe('forceRelease with the token of a permit', () => {
  for (const layout of layouts) {
    it(`passes that permit to the next waiter and leaves the others, on ${layout.name}`, async () => {
      const topology = await layout.get();
      await using holder = new TestLocker(topology.connect(), {ttlMs: 60_000});
      await using operator = new TestLocker(topology.connect(), {ttlMs: 60_000});
      const name = newName();
      const semaphore = holder.semaphore(name, {permits: 2});
      const [healthy, stuck] = [await semaphore.acquire(), await semaphore.acquire()];
      const waiting = operator.semaphore(name, {permits: 2}).acquire();
      waiting.catch(() => {});
      await until(async () => (await semaphore.inspect()).waiters === 1);

      expect(await operator.forceRelease(name, {token: stuck.token})).to.equal(true);
      const next = await waiting;
      expect(await operator.forceRelease(name, {token: stuck.token})).to.equal(false);
      await until(() => stuck.signal.aborted);

      const {holders} = await semaphore.inspect();
      expect(holders.map(({token}) => token)).to.have.members([healthy.token, next.token]);
      expect(stuck.signal.reason).to.be.instanceOf(LockLostError);
      expect(await healthy.release()).to.equal(true);
    });
  }
});

describe('forceRelease with the token of a permit, in virtual time', () => {
  const scene = new Scene();

  for (const nodeCount of [1, 3]) {
    it(`tells a semaphore from a lock of the same name, on ${nodeCount} of the nodes`, async () => {
      const [holder, operator] = [scene.newProcess({}, nodeCount), scene.newProcess({}, nodeCount)];
      const lock = await holder.acquire();
      const permit = await holder.run((locker) => locker.semaphore('a', {permits: 100}).acquire());
      const force = (token?: string): Promise<boolean> =>
        operator.run((locker) => locker.forceRelease('a', {token}));

      expect(await force(permit.token)).to.equal(true);
      await scene.clock.advance(4000);

      expect([lock.isHeld, permit.isHeld]).to.deep.equal([true, false]);
    });
  }

  it('frees all permits of that token, also for a waiter in the same process', async () => {
    const [holder, operator] = [scene.newProcess(), scene.newProcess()];
    const semaphore = holder.locker.semaphore('a', {permits: 4});
    const stuck = await holder.run(() => semaphore.acquire({permits: 3}));
    const healthy = await holder.run(() => semaphore.acquire());
    const waiting = semaphore.acquire({permits: 3, timeoutMs: 1000});
    await scene.clock.advance(200);

    await operator.run((locker) => locker.forceRelease('a', {token: stuck.token}));
    const next = await scene.clock.until(waiting);

    expect([stuck.isHeld, healthy.isHeld, next.isHeld]).to.deep.equal([false, true, true]);
  });

  for (const [takeover, takeOver] of Object.entries(TAKEOVERS)) {
    it(`is not undone after ${takeover} by a holder that has missed its notification`, async () => {
      const [one, other] = [await scene.runningProcess(), await scene.runningProcess()];
      const stuck = await one.run((locker) => locker.semaphore('a', {permits: 2}).acquire());
      const healthy = await other.run((locker) => locker.semaphore('a', {permits: 2}).acquire());
      one.cut(0);

      await other.run((locker) => locker.forceRelease('a', {token: stuck.token}));
      takeOver(scene.redis, scene.redis.snapshot());
      at(one.links, 0).mend();
      await scene.clock.advance(4000);

      expect([stuck.isHeld, healthy.isHeld]).to.deep.equal([false, true]);
    });

    it(`lets only the other holders put their permits back after ${takeover} without data`, async () => {
      const [holder, operator] = [await scene.runningProcess(), await scene.runningProcess()];
      const semaphore = holder.locker.semaphore('a', {permits: 2});
      const stuck = await holder.run(() => semaphore.acquire());
      const healthy = await holder.run(() => semaphore.acquire());
      await scene.clock.advance(200);

      await operator.run((locker) => locker.forceRelease('a', {token: stuck.token}));
      takeOver(scene.redis);
      await scene.clock.advance(4000);

      const {holders} = await holder.run(() => semaphore.inspect());
      expect(holders.map(({token}) => token)).to.deep.equal([healthy.token]);
    });
  }
});
