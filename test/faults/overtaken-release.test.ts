import {expect} from 'chai';
import {LockLostError} from 'holdfast';

import {KEY, MemoryNodes, type Process} from '../support/memory-nodes.js';
import {at} from '../support/nodes.js';
import {rejectionOf} from '../support/rejection.js';

const travelIn = (ann: Process, delayMs: number): void =>
  ann.slow([0], {delayMs, isUnordered: true});

// An HTTP client sends each request on its own way. The proxy of a real server keeps their order.
describe('a slow acquisition that was sent twice, by a client that does not keep the order', () => {
  const memory = new MemoryNodes();

  /**
   * Runs `work` under a lock that is granted after 700 ms. The locker sends the copy of the request
   * after 500 ms, and gets its reply after 800 ms. A release then takes `releaseMs`, unless it is
   * sent after the copy's reply.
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
    await memory.clock.advance(150);
    travelIn(ann, 1);
    return memory.clock.until(section);
  }

  it("reports no loss when the release behind the copy overtakes the holder's release", async () => {
    const result = await useLock(300, async () => 'done');

    expect(result).to.equal('done');
    expect(await at(memory.all, 0).send('EXISTS', [KEY])).to.equal(0);
  });

  it("reports a loss when the holder's release is the only one", async () => {
    const failure = await rejectionOf(
      useLock(1, async () => {
        await new Promise((resolve) => setTimeout(resolve, 200));
        await at(memory.all, 0).send('DEL', [KEY]);
      }),
    );

    expect(failure).to.be.an.instanceOf(LockLostError);
  });
});
