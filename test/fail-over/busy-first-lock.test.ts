// These tests block the event loop, so they cannot share a process with tests that run together.
import {expect} from 'chai';
import {Locker} from 'holdfast';

import {nodeRedisPackages} from '../clients/support/packages.js';
import {block} from '../support/block.js';
import {ownServersOnly} from '../support/servers/own-servers-only.js';
import {startScene} from './support/nat-scene.js';

/** Makes each of the next turns of the event loop take 150 ms. */
function stayBusy(turns: number): void {
  if (turns === 0) return;
  setImmediate(() => {
    block(150);
    stayBusy(turns - 1);
  });
}

describe('the first lock of a busy process with a Sentinel client of the package redis', () => {
  before(ownServersOnly);

  for (const redis of nodeRedisPackages) {
    it(`does not come from the old master of a missed fail-over, with ${redis.title}`, async () => {
      await using scene = await startScene(redis);
      await scene.switchMaster();

      stayBusy(8);
      await using locker = new Locker(scene.client);
      await locker.acquire('order', {timeoutMs: 2500}).catch(() => {});

      expect(await scene.onOld.exists('lock:order')).to.equal(0);
    });

    it(`is acquired, and gets no fallback, with ${redis.title}`, async () => {
      await using scene = await startScene(redis);

      stayBusy(12);
      await using locker = new Locker(scene.client);
      const result = await locker.using('order', {ifUnavailable: () => 'fallback'}, () => 'locked');

      expect(result).to.equal('locked');
    });
  }
});
