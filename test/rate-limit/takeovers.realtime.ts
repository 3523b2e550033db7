import {expect} from 'chai';
import {Locker} from '../../src/index.ts';

import {connectingTo} from '../support/clients/clients.ts';
import {concurrentTests} from '../support/concurrent-tests.ts';
import {at} from '../support/nodes.ts';
import {FORGETFUL, TAG, type SetupName} from '../support/servers/forgetful.ts';
import {until} from '../support/until.ts';
import {FREE, RealScene} from '../recovery/support/real-scene.ts';

const ONE_SERVER = 'one server without a snapshot';

const rateOf = (locker: Locker) => locker.rateLimit(`${TAG}api`, {limit: 20, windowMs: 600_000});

async function startScene(name: SetupName = ONE_SERVER): Promise<RealScene> {
  const setup = await FORGETFUL[name]();
  const scene = new RealScene(setup, at(connectingTo(at(setup.places, 0).topology), 0));
  await setup.fallBehind();
  return scene;
}

/** Resolves when Redis counts so many calls. A new process reports no call, and notices no loss. */
async function untilCounted(scene: RealScene, count: number): Promise<void> {
  const rate = rateOf(await scene.newLocker());
  await until(async () => (await rate.inspect()).used === count, 30_000);
}

describe('a rate limit after a takeover', function () {
  this.timeout(120_000);
  const together = concurrentTests();

  together('pauses during the pause of the locks, and not after it', async () => {
    await using scene = await startScene();
    const locker = await scene.runningLocker();
    await rateOf(locker).wait();
    await scene.replaceMaster();

    // A call fails at once if the limit is paused for longer than the call may wait.
    const start = await locker.using(FREE, () => rateOf(locker).start({timeoutMs: 5000}));

    expect(start.remaining).to.equal(18);
  });

  together('is paused by a call that waits, and not by an idle process', async () => {
    await using scene = await startScene();
    const [idle, other] = [rateOf(await scene.newLocker()), rateOf(await scene.newLocker())];
    await idle.wait();
    await scene.replaceMaster();
    await untilCounted(scene, 1);

    expect(await other.tryStart({timeoutMs: 30_000})).to.include({allowed: true});
    const waiting = idle.wait();
    await until(async () => (await other.inspect()).reason === 'data loss');
    await waiting;
  });

  for (const name of [ONE_SERVER, 'a Cluster'] as const) {
    together(`counts the calls of idle lockers that take no lock, on ${name}`, async () => {
      await using scene = await startScene(name);
      const clients = await scene.newClients();
      await using first = new Locker(clients);
      await using second = new Locker(clients);
      for (const locker of [first, second, second]) await rateOf(locker).wait();
      await scene.untilMarked();

      await scene.replaceMaster();

      await untilCounted(scene, 3);
    });
  }
});
