import {expect} from 'chai';
import {Locker} from 'holdfast';

import {rejectionOf} from '../support/rejection.js';
import {newName} from '../support/names.js';
import {Nodes} from '../support/nodes.js';

for (const count of [1, 3]) {
  describe(`an abort on ${count} node${count > 1 ? 's' : ''}`, () => {
    let nodes: Nodes;
    let locker: Locker;

    before(async () => {
      nodes = await Nodes.start(count);
      locker = new Locker(nodes.connectThroughProxies(), {ttlMs: 60_000, nodeTimeoutMs: 3000});
    });

    after(async () => {
      await locker.close();
      await nodes.stop();
    });

    it('of a caller in the local queue leaves the others in their order', async () => {
      const name = newName();
      const lock = await locker.acquire(name);
      const controller = new AbortController();
      const turns: string[] = [];
      const waiting = rejectionOf(locker.acquire(name, {signal: controller.signal}));
      const next = locker.using(name, () => turns.push('next'));

      controller.abort('enough');
      const reason = await waiting;
      const during = [...turns];
      await lock.release();
      await next;

      expect(reason).to.equal('enough');
      expect(during).to.deep.equal([]);
      expect(turns).to.deep.equal(['next']);
    });

    it('after the lock was acquired has no effect', async () => {
      const controller = new AbortController();
      const lock = await locker.acquire(newName(), {signal: controller.signal});

      controller.abort();

      expect(lock.isHeld).to.equal(true);
      expect(lock.signal.aborted).to.equal(false);
      expect(await lock.release()).to.equal(true);
    });
  });
}
