import {clientOf} from '#internal/redis/clients/index.js';
import {expect} from 'chai';
import {Locker} from 'holdfast';
import {Redis} from 'ioredis';

import {startClusterGroup, type ClusterGroup} from '../../support/servers/group.js';
import {newName} from '../../support/names.js';
import {at, keyOf} from '../../support/nodes.js';
import {startProxy} from '../../support/servers/proxy.js';
import {haveReplicated} from '../../support/servers/start-replicated.js';
import {sweepOfClients} from '../../support/sweeps.js';
import {until} from '../../support/until.js';
import {closing} from '../../support/clients/closing.js';
import {
  ioredisPackages,
  nodeRedisPackages,
  type IoredisPackage,
} from '../../support/clients/packages.js';

describe('the only master of a Cluster, after it has closed the connections of a client,', () => {
  let group: ClusterGroup;
  let admin: Redis;

  before(async () => {
    group = await startClusterGroup(1);
    admin = new Redis(group.master.url);
    // The master names its replica only after the replica has reported some data.
    await admin.config('SET', 'repl-ping-replica-period', 1);
    await until(async () => (await admin.cluster('SLOTS'))[0]?.length === 4);
  });

  after(async () => {
    admin?.disconnect();
    await group?.stop();
  });

  async function connect({Cluster}: IoredisPackage) {
    const replica = at(group.replicas, 0);
    // The client asks the replica for the masters. That must take longer than a call's first pause.
    const proxy = await startProxy(replica);
    proxy.delay(20);
    const natMap = {...group.place.natMap};
    for (const [announced, {host, port}] of Object.entries(natMap))
      if (port === replica.port) natMap[announced] = {host, port: proxy.port};
    const client = new Cluster([group.master.url], {natMap}).on('error', () => {});
    return {
      client,
      dropMaster: () =>
        until(async () => {
          await admin.call('CLIENT', 'KILL', 'TYPE', 'normal');
          return client.nodes('master').length === 0;
        }),
      async [Symbol.asyncDispose]() {
        client.disconnect();
        await proxy.stop();
      },
    };
  }

  for (const each of sweepOfClients(ioredisPackages)) {
    for (const replicas of [0, 1]) {
      it(`serves a call that asks once, with \`replicas: ${replicas}\` and ${each.title}`, async () => {
        await using connected = await connect(each);
        await using locker = new Locker(connected.client, {replicas, ttlMs: 60_000});
        await locker.using(newName(), () => {});
        await connected.dropMaster();

        expect(await locker.using(newName(), {ifBusy: 'skip'}, () => 'done')).to.equal('done');
      });
    }

    it(`gets the last release of a locker that closes, with ${each.title}`, async () => {
      await using connected = await connect(each);
      const locker = new Locker(connected.client, {confirmRelease: false, ttlMs: 60_000});
      const name = newName();

      await locker.using(name, connected.dropMaster);
      await locker.close();

      await until(async () => (await admin.exists(keyOf(name))) === 0);
    });
  }
});

describe('a master of a Cluster that is replaced', () => {
  for (const {title, createCluster} of sweepOfClients(nodeRedisPackages)) {
    it(`gets no new connection, and is recognised when it is back, with ${title}`, async () => {
      await using group = await startClusterGroup(1);
      const {master, place} = group;
      const replica = at(group.replicas, 0);
      const options = {rootNodes: [{url: master.url}], nodeAddressMap: {...place.natMap}};
      const client = createCluster(options).on('error', () => {});
      await client.connect();
      using _ = closing(() => client.destroy());
      const masterNow = () => clientOf(client).masterOf?.('order') ?? expect.fail();
      const former = masterNow();

      await group.handOver(replica);
      await haveReplicated(replica, 1);
      await client.incr('order');
      expect(() => former.open().close()).to.throw('cannot reach the master');

      await group.promote(master, true);
      await haveReplicated(master, 1);
      await client.incr('order');
      expect(masterNow().id).to.equal(former.id);
    });
  }
});
