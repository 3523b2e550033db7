import {expect} from 'chai';
import {LockLostError} from 'holdfast';

import {KEY, MemoryNodes, type Process} from '../support/memory-nodes.js';
import {at} from '../support/nodes.js';
import {rejectionOf} from '../support/rejection.js';

const travelIn = (ann: Process, delayMs: number): void =>
  ann.slow([0], {delayMs, isUnordered: true});

// The requests of an HTTP client can overtake each other, which the proxy of a real server cannot do.
describe('a slow acquisition that was sent twice, by a client that does not keep the order', () => {
  const memory = new MemoryNodes();

  /**
   * Runs `work` under a lock that is granted after 700 ms. The locker sends the copy of the request
   * after 500 ms, and gets its reply after 800 ms. The holder's release takes `releaseMs`, and
   * each later request takes 1 ms.
   */
  async function useLock(releaseMs: number, work: () => Promise<unknown>): Promise<unknown> {
    const ann = memory.start({ttlMs: 10_000}, [at(memory.all, 0)]);
    await ann.run((locker) => locker.using('warm-up', () => {}));

    travelIn(ann, 700);
    const section = ann.machine.run(() => ann.locker.using('a', work));
    // The outcome is awaited only after the clock has moved on.
    section.catch(() => {});
    await memory.clock.advance(400);
    travelIn(ann, 300);
    await memory.clock.advance(200);
    travelIn(ann, releaseMs);
    await memory.clock.advance(120);
    travelIn(ann, 1);
    // A release that arrives before the copy gets its reply only after the copy's reply.
    ann.holdRepliesMs = 100;
    await memory.clock.advance(60);
    ann.holdRepliesMs = 0;
    return memory.clock.until(section);
  }

  it("reports no loss when the copy replies during the holder's release", async () => {
    const result = await useLock(300, async () => 'done');

    expect(result).to.equal('done');
    expect(await at(memory.all, 0).send('EXISTS', [KEY])).to.equal(0);
  });

  it("releases the lock that the copy has set after the holder's release", async () => {
    await useLock(50, async () => {});
    await memory.clock.advance(200);

    expect(await at(memory.all, 0).send('EXISTS', [KEY])).to.equal(0);
  });

  it("reports a real loss, although the copy replies during the holder's release", async () => {
    const node = at(memory.all, 0);

    const failure = await rejectionOf(useLock(300, () => node.send('SET', [KEY, 'rival'])));

    expect(failure).to.be.an.instanceOf(LockLostError);
  });
});

describe('a slow acquisition that was sent twice to one of three nodes', () => {
  const memory = new MemoryNodes();

  it("leaves no key there if the holder's release gets no reply from that node", async () => {
    const ann = memory.start({ttlMs: 10_000});
    await ann.run((locker) => locker.using('warm-up', () => {}));
    const delay = (nodes: number[], delayMs: number): void =>
      ann.slow(nodes, {delayMs, isUnordered: true});

    // The first node grants the lock after 600 ms, and the others through the copy, 50 ms later.
    delay([0], 600);
    delay([1, 2], 700);
    const section = ann.machine.run(() => ann.locker.using('a', () => {}));
    await memory.clock.advance(400);
    // The copy reaches the first node after 800 ms, and the holder's release never does.
    delay([0], 300);
    delay([1, 2], 150);
    await memory.clock.advance(150);
    delay([0], 3_600_000);
    delay([1, 2], 1);
    await memory.clock.advance(200);
    delay([0], 1);
    await memory.clock.until(section);
    await memory.clock.advance(100);

    expect(await memory.send('EXISTS', KEY)).to.deep.equal([0, 0, 0]);
  });
});
