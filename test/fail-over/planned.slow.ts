import {expect} from 'chai';
import {Locker, type Lock} from 'holdfast';
import {Redis} from 'ioredis';
import {setTimeout as pass} from 'node:timers/promises';

import {connecting} from '../clients/support/clients.js';
import {at} from '../support/nodes.js';
import {ownServersOnly} from '../support/servers/own-servers-only.js';
import {expectUnharmed, failOverUnderLoad} from './support/clients-under-load.js';
import {expectComplete, NO_RISK} from './support/counter.js';
import {startClusterGroup} from './support/group.js';
import {PlannedGroup} from './support/planned-group.js';

const libraries = connecting.map(({name}) => name);

describe('a planned fail-over under load, with the usual timers of Sentinel,', function () {
  this.timeout(120_000);
  before(ownServersOnly);

  it('gives no new lock to two holders, lets fencing tokens grow, keeps the writes of later sections, and leaves no lock closed', async () => {
    await using group = await PlannedGroup.start();

    const experiences = await failOverUnderLoad({
      libraries,
      replicas: 1,
      open: (library) => group.open(library),
      failOver: () => group.failOver(),
    });

    for (const experience of experiences) {
      expectUnharmed(experience);
      // Half of the TTL, for which a lock stays closed whose release was lost.
      expect(experience.longestMs).to.be.below(10_000);
    }
  });

  // The newest locks can get a second holder here, so only the counters are examined.
  it('keeps the writes of later sections also without the option `replicas`', async () => {
    await using group = await PlannedGroup.start();

    const experiences = await failOverUnderLoad({
      libraries,
      replicas: 0,
      open: (library) => group.open(library),
      failOver: () => group.failOver(),
    });

    for (const {library, tallies} of experiences) {
      for (const tally of tallies) expectComplete(tally, library);
    }
  });
});

describe('a client whose locker was closed in a fail-over, and that has missed the way back,', function () {
  this.timeout(120_000);
  before(ownServersOnly);

  it('gets the locks of its next locker from the present master', async () => {
    await using group = await PlannedGroup.start(1);
    const clients = await Promise.all(libraries.map((library) => group.open(library)));
    const lockers = clients.map(({client}) => new Locker(client));
    await Promise.all(lockers.map((locker) => locker.using('first', () => pass(200))));

    await group.promote();
    await Promise.all(lockers.map((locker) => locker.close()));
    // holdfast follows a fail-over closely for ten seconds.
    await pass(11_000);
    const {master} = await group.failOver();
    const redis = new Redis(master);
    const owners = [];
    for (const {client, close} of clients) {
      const locker = new Locker(client);
      const isOnMaster = async ({token}: Lock) => (await redis.get('lock:next')) === token;
      owners.push(await locker.using('next', isOnMaster).catch(String));
      await locker.close();
      await close();
    }
    redis.disconnect();

    expect(owners).to.deep.equal(clients.map(() => true));
  });
});

describe('a planned fail-over of a Cluster under load', function () {
  this.timeout(120_000);
  before(ownServersOnly);

  for (const replicas of [0, 1]) {
    it(`gives no lock to two holders and loses no write, with \`replicas: ${replicas}\``, async () => {
      await using group = await startClusterGroup(2);
      const master = at(group.replicas, 0);

      const experiences = await failOverUnderLoad({
        libraries,
        replicas,
        open: (library) =>
          (connecting.find(({name}) => name === library) ?? expect.fail()).open(group.place),
        async failOver() {
          await group.handOver(master);
          // The old master holds back all writes until the replica has caught up.
          return {master, risk: NO_RISK};
        },
      });

      for (const experience of experiences) expectUnharmed(experience);
    });
  }
});
