import {expect} from 'chai';
import {Locker, LockLostError, type RedisClient} from 'holdfast';
import {Machine} from 'holdfast/testing';

import {KEY, MemoryNodes} from '../support/memory-nodes.js';
import {at} from '../support/nodes.js';
import {rejectionOf} from '../support/rejection.js';

/** How long a request takes to reach the node, and how long its reply takes to come back. */
type Travel = readonly [thereMs: number, backMs: number];

const FAST: Travel = [1, 1];
const NEVER_ARRIVES: Travel = [3_600_000, 0];

// The requests of an HTTP client can overtake each other, which the proxy of a real server cannot do.
describe('a slow acquisition that was sent twice, by a client that does not keep the order', () => {
  const memory = new MemoryNodes();
  const node = (): RedisClient => at(memory.all, 0);

  /**
   * Runs `work` under a lock that is granted after 700 ms. The locker sends a copy of the
   * acquisition after 500 ms. The reply to the copy comes after 800 ms, and causes a second release.
   * All later requests travel like the second release.
   */
  async function useLock(
    {release, secondRelease}: {release: Travel; secondRelease: Travel},
    work: () => Promise<unknown> = async () => 'done',
  ): Promise<unknown> {
    const machine = new Machine(memory.clock);
    const travels: Travel[] = [];
    let laterTravel = FAST;
    const send: RedisClient['send'] = async (command, args) => {
      const [thereMs, backMs] = travels.shift() ?? laterTravel;
      await machine.sleep(thereMs);
      const reply = await node().send(command, args);
      await machine.sleep(backMs);
      return reply;
    };
    const locker = new Locker({send}, {ttlMs: 10_000, clocks: machine.clocks});
    await memory.clock.until(machine.run(() => locker.using('warm-up', () => {})));

    travels.push([700, 0], [300, 0], release);
    laterTravel = secondRelease;
    return memory.clock.until(machine.run(() => locker.using('a', work)));
  }

  const loseLock = (): Promise<unknown> => node().send('SET', [KEY, 'rival']);

  it("reports no loss if the second release overtakes the holder's release", async () => {
    const result = await useLock({release: [300, 0], secondRelease: FAST});

    expect(result).to.equal('done');
    expect(await node().send('EXISTS', [KEY])).to.equal(0);
  });

  it('reports no loss if the second release is executed first, but replies last', async () => {
    const result = await useLock({release: [300, 0], secondRelease: [1, 400]});

    expect(result).to.equal('done');
  });

  it("releases at once the lock that the copy has set after the holder's release", async () => {
    await useLock({release: [1, 300], secondRelease: FAST});

    expect(await node().send('EXISTS', [KEY])).to.equal(0);
  });

  it('reports a real loss', async () => {
    const failure = await rejectionOf(useLock({release: [300, 0], secondRelease: FAST}, loseLock));

    expect(failure).to.be.an.instanceOf(LockLostError);
  });

  it('reports a real loss without a long wait if the second release gets no reply', async () => {
    const startedAt = memory.clock.monotonic();

    const failure = await rejectionOf(
      useLock({release: [300, 0], secondRelease: NEVER_ARRIVES}, loseLock),
    );

    expect(failure).to.be.an.instanceOf(LockLostError);
    expect(memory.clock.monotonic() - startedAt).to.be.below(2000);
  });
});
