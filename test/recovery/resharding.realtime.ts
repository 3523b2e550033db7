import type {MasterLookUp} from '../../src/redis/clients/client.ts';
import {clientOf} from '../../src/redis/clients/index.ts';
import {expect} from 'chai';
import {Locker} from '../../src/index.ts';
import {mock} from 'node:test';

import {connectingTo} from '../support/clients/clients.ts';
import {concurrentTests} from '../support/concurrent-tests.ts';
import {at} from '../support/nodes.ts';
import {FORGETFUL} from '../support/servers/forgetful.ts';
import {beginMove, markerSlotOf, moveSlot, untilSlotIsAt} from '../support/servers/move-slot.ts';
import {slotOf} from '../support/slot-of.ts';
import {FREE, PATIENT, pausesOf, RealScene} from './support/real-scene.ts';

const libraries = connectingTo('Cluster');

const startScene = async (library = at(libraries, 0)): Promise<RealScene> =>
  new RealScene(await FORGETFUL['a Cluster'](), library);

/** Moves the slot of the marker of the master of `FREE` to another master. */
async function moveMarkerAway({setup}: RealScene): Promise<void> {
  const other = at(setup.servers, setup.servers[0] === setup.master ? 1 : 0);
  const slot = await markerSlotOf(setup.master);
  await moveSlot(slot, setup.master, other);
  await untilSlotIsAt(slot, other, setup.servers);
}

describe('in a Cluster', function () {
  this.timeout(120_000);
  const together = concurrentTests();

  for (const library of [at(libraries, 0), at(libraries, libraries.length - 1)]) {
    together(`a failover right after a resharding pauses, with ${library.name}`, async () => {
      await using scene = await startScene(library);
      const locker = await scene.runningLocker();
      await scene.setup.fallBehind();

      await moveMarkerAway(scene);
      await scene.replaceMaster();

      await scene.expectPause(locker);
    });
  }

  together(
    'a successor pauses although a moving slot leads a new process there first',
    async () => {
      await using scene = await startScene();
      const {setup} = scene;
      const former = setup.master;
      const isFirst = former === setup.servers[0];
      // The first master has `{b}`, and the second has `{c}`.
      const [source, name] = isFirst
        ? [at(setup.servers, 1), '{c}']
        : [at(setup.servers, 0), '{b}'];
      await scene.runningLocker();
      await setup.fallBehind();
      await scene.replaceMaster();
      await beginMove(slotOf(name), source, setup.master);
      await untilSlotIsAt(
        slotOf(FREE),
        setup.master,
        setup.servers.filter((each) => each !== former),
      );
      const locker = await scene.newLocker();

      const paused = new Promise((resolve) => locker.on('recovery:paused', resolve));
      const section = locker.using(name, () => {});
      await Promise.race([paused, section]);

      await scene.expectPause(locker);
      await section;
    },
  );

  together('a resharding alone causes no pause, for an old or a new process', async () => {
    await using scene = await startScene();
    const lockers = [await scene.runningLocker({recoveryPauseMs: 1000})];
    // A master that has just started counts as a successor when it gets a foreign marker.
    await scene.untilUpFor(3);

    await moveMarkerAway(scene);
    lockers.push(await scene.newLocker({recoveryPauseMs: 1000}));
    const pauses = lockers.map((locker) => pausesOf(locker));
    for (const locker of lockers) {
      for (const name of [FREE, '{a}', '{b}', '{c}']) await locker.using(name, () => {});
    }

    expect(pauses.map(({count}) => count)).to.deep.equal([0, 0]);
  });

  together('each of several shards behind one server pauses', async () => {
    await using scene = await startScene();
    const client = at(await scene.newClients(), 0);
    const own = clientOf(client).own as MasterLookUp;
    // The client still finds each shard, as the proxy of Redis Enterprise does.
    const server = own.masterOf('{a}');
    mock.method(own, 'masterOf', () => server);
    await using locker = new Locker(client, PATIENT);
    for (const name of ['{a}', '{b}', '{c}', FREE]) await locker.using(name, () => {});
    await scene.setup.fallBehind();

    await scene.replaceMaster();

    await scene.expectPause(locker);
  });
});
