import {expect} from 'chai';
import {Locker} from 'holdfast';

import {newName} from '../support/names.js';
import {keyOf, Nodes} from '../support/nodes.js';
import {callsOf} from '../support/stats.js';

describe('closing a locker', () => {
  it('waits for the release of what a lost vote has acquired', async () => {
    await using nodes = await Nodes.start(3);
    const name = newName();
    const locker = new Locker(nodes.connectThroughProxies(), {ttlMs: 30_000, nodeTimeoutMs: 3000});
    await locker.using(newName('warm-up'), () => {});
    await Promise.all([1, 2].map((index) => nodes.redis(index).set(keyOf(name), 'other')));
    const [before = 0] = await callsOf(nodes.redis(0), 'evalsha');
    nodes.proxy(0).delay(200, 'toServer');

    const lock = await locker.tryAcquire(name);
    await locker.close();
    const [after = 0] = await callsOf(nodes.redis(0), 'evalsha');

    expect(lock).to.equal(undefined);
    // The attempt, its release, and the check of the holder.
    expect(after - before).to.equal(3);
    expect(await nodes.get(keyOf(name))).to.deep.equal([null, 'other', 'other']);
  });
});
