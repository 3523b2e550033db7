import {expect} from 'chai';
import {Locker} from 'holdfast';

import {Numbers} from '../support/virtual/numbers.js';
import {NAME, Scene, TOPOLOGIES} from '../system/trouble/support/scene.js';

describe('`close` during a release that hangs on a dead connection', () => {
  for (const topology of TOPOLOGIES) {
    for (const confirmRelease of [true, false]) {
      it(`frees the lock on ${topology}, with \`confirmRelease: ${confirmRelease}\``, async () => {
        using scene = new Scene(topology, {ttlMs: 600_000, confirmRelease}, new Numbers('close'));
        const {clock, locker} = scene;
        await clock.until(locker.using(NAME, () => {}));
        const lock = await clock.until(locker.acquire(NAME));
        for (const server of scene.servers) server.forgetConnections();

        const releasing = lock.release();
        await clock.until(locker.close());

        expect(await releasing).to.equal(true);
        const next = new Locker(scene.clients);
        expect(await clock.until(next.tryAcquire(NAME))).to.not.equal(undefined);
        await clock.until(next.close());
      });
    }
  }
});
