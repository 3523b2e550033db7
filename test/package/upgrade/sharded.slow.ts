// 0.4.0 is the last release that knows no shard channels.
import {expect} from 'chai';
import {Locker} from 'holdfast';

import {
  needsShardChannels,
  PATIENCE_MS,
  SHARDED,
  ShardScene,
} from '../../redis/notifications/support/shard-scene.js';
import {concurrentTests} from '../../support/concurrent-tests.js';
import {at} from '../../support/nodes.js';
import {until} from '../../support/until.js';
import {built, releases} from './support/releases.js';

const NAME = '{b}:job';

/** Resolves to what two lockers need for a long wait, and for the hand-over at its end. */
async function costsOf(Version: typeof Locker) {
  await using scene = await ShardScene.start();
  const held = await (await scene.locker({Version})).acquire(NAME);
  const {order} = await scene.lineUp(NAME, [await scene.locker({Version})]);
  // With the option, the waiter would have a shard channel after 25 requests.
  await until(async () => Number((await scene.commandCounts())['hset']) >= 35, PATIENCE_MS);
  const lists = await Promise.all(
    scene.admins.map((each) => each.client('LIST', 'TYPE', 'PUBSUB')),
  );
  await held.release();
  await order;

  const counts = await Promise.all(scene.admins.map((server) => scene.commandCounts(server)));
  return {
    subscribers: lists.join().match(/\bid=/g)?.length,
    commands: new Set(counts.flatMap((each) => Object.keys(each))),
  };
}

describe('on a Cluster, beside 0.4.0', function () {
  this.timeout(300_000);
  needsShardChannels();
  const old = built(
    at(
      releases.filter(({version}) => version === '0.4.0'),
      0,
    ),
  );
  const together = concurrentTests();

  together('a locker without `shardedNotifications` needs nothing new', async () => {
    const [before, now] = await Promise.all([costsOf(old.version.Locker), costsOf(Locker)]);

    expect(now).to.deep.equal(before);
    expect(now.subscribers).to.equal(2);
  });

  together('lockers with and without `shardedNotifications` take turns in order', async () => {
    await using scene = await ShardScene.start();
    const [plain, released] = [{}, {Version: old.version.Locker}];
    const held = await (await scene.locker(released)).acquire(NAME);
    // Each of the three kinds passes the lock to each other kind.
    const kinds = [SHARDED, SHARDED, plain, SHARDED, released, plain, released];
    const lockers = await Promise.all(kinds.map((kind) => scene.locker(kind)));
    const {order} = await scene.lineUp(NAME, lockers);
    await scene.untilSharded(NAME, 3);

    await held.release();

    expect(await order).to.deep.equal([...kinds.keys()]);
  });
});
