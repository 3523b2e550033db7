import {expect} from 'chai';
import {Clock} from '../../src/common/time/clock.ts';
import {Revocations} from '../../src/lease/revocations.ts';

import {aLease} from '../lease/support/a-lease.ts';
import {MemoryNodes} from '../support/memory-nodes.ts';
import {usedBytes} from '../support/used-bytes.ts';

describe('a locker that is told of thefts', () => {
  const nodes = new MemoryNodes();

  it('forgets its released locks, while it holds another one all the time', async () => {
    const start = () => nodes.start({ttlMs: 10_000}, nodes.all.slice(0, 1));
    const [holder, thief] = [start(), start()];
    await holder.run((locker) => locker.acquire('lifelong'));
    await nodes.clock.advance(500);
    // Whatever remembers a lease keeps the signal of its call alive.
    const signals: WeakRef<AbortSignal>[] = [];

    for (let round = 0; round < 30; round += 1) {
      const {signal} = new AbortController();
      signals.push(new WeakRef(signal));
      const lock = await holder.run((locker) => locker.acquire(`chat:${round}`, {signal}));
      await thief.run(async (locker) =>
        (await locker.steal(`chat:${round}`, {graceMs: 0})).release(),
      );
      await holder.run(() => lock.release());
    }
    await nodes.clock.advance(60_000);
    nodes.clock[Symbol.dispose]();
    await usedBytes();

    expect(signals.filter((signal) => signal.deref() !== undefined)).to.have.lengthOf.below(10);
  });

  it('keeps only the latest notifications about tokens that it does not hold', () => {
    const revocations = new Revocations(new Clock(), () => []);
    const [early, late] = [aLease(), aLease()];
    const stolen = {node: 0, isStolen: true};

    revocations.notified(early.token, stolen);
    for (let index = 0; index < 1000; index += 1) revocations.notified(`token ${index}`, stolen);
    revocations.notified(late.token, stolen);
    for (const lease of [early, late]) revocations.watch(lease);

    expect([early, late].map(({theft}) => theft.isRevoked)).to.deep.equal([false, true]);
  });
});
