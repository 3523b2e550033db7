// The fallback connections at the masters of a real Cluster, when two troubles meet.
import {expect} from 'chai';
import {Locker} from '../../../src/index.ts';
import {Redis} from 'ioredis';
import {setTimeout as pass} from 'node:timers/promises';

import {startClusterGroup} from '../../support/servers/group.ts';
import {namesOf} from '../../support/listed.ts';
import {concurrentTests} from '../../support/concurrent-tests.ts';
import {at} from '../../support/nodes.ts';
import {startProxy} from '../../support/servers/proxy.ts';
import {startReplicated} from '../../support/servers/start-replicated.ts';
import {connectingTo} from '../../support/clients/clients.ts';
import {closing} from '../../support/clients/closing.ts';
import {nodeRedisPackagesFor} from '../../support/clients/packages.ts';
import {ProxiedCluster, TAGS} from '../../support/clients/proxied-cluster.ts';

const [FIRST, , THIRD] = TAGS;

describe('a locker on a Cluster', function () {
  this.timeout(180_000);
  const together = concurrentTests({atATime: 3});

  // These tests run one at a time, because a neighbour that starts servers and clients blocks the
  // event loop. Replacing a connection takes many turns of that loop, so a series of blocks of half
  // a second can lose the lock.
  for (const library of connectingTo('Cluster')) {
    it(`keeps a lock on a dead connection beside a master that hangs, with ${library.name}`, async () => {
      await using cluster = await ProxiedCluster.start();
      const locker = await cluster.usedLocker(library);
      // ioredis may look up the masters several times, and wait a second for the hanging one.
      const ttlMs = library.name.startsWith('redis') ? 6000 : 12_000;
      const lock = await locker.acquire(`${THIRD}held`, {ttlMs});
      at(cluster.proxies, 0).hold();
      locker.using(FIRST, () => {}).catch(() => {});
      // The connection dies shortly before the first renewal.
      await pass(ttlMs / 3 - 500);

      at(cluster.proxies, 2).forget();
      await locker.using(THIRD, () => {});
      // The connection of our own breaks too, and the next one must lead to the same master.
      at(cluster.proxies, 2).cut();
      await pass(ttlMs + 1000);

      expect(lock.isHeld, String(lock.signal.reason)).to.equal(true);
    });
  }

  for (const library of connectingTo('Cluster')) {
    together(
      `lists its locks past a dead connection after a quiet time, with ${library.name}`,
      async () => {
        await using cluster = await ProxiedCluster.start();
        const locker = await cluster.usedLocker(library);
        at(cluster.proxies, 2).forget();
        await locker.using(THIRD, {holdAtLeastMs: 60_000}, () => {});
        // A connection of our own is closed after ten seconds without a request.
        await pass(11_000);

        expect(await namesOf(locker)).to.deep.equal([THIRD]);
      },
    );

    together(
      `lists its locks again after further connections have died, with ${library.name}`,
      async () => {
        await using cluster = await ProxiedCluster.start();
        const locker = await cluster.usedLocker(library);
        at(cluster.proxies, 2).forget();
        await locker.using(THIRD, {holdAtLeastMs: 60_000}, () => {});
        const first = await namesOf(locker);
        at(cluster.proxies, 0).forget();

        expect([first, await namesOf(locker)]).to.deep.equal([[THIRD], [THIRD]]);
      },
    );

    together(`finds the successor of a master that hangs, with ${library.name}`, async () => {
      await using group = await startClusterGroup(1);
      const heir = at(group.replicas, 0);
      const {client, close} = await library.open(group.placeOf(heir));
      using _ = closing(close);
      await using locker = new Locker(client, {timeoutMs: 30_000});
      await locker.using('first', () => {});

      await group.master.pause();
      await group.promote(heir, true);
      const outcome = await locker.using('job', () => 'locked').catch(String);
      await group.master.kill();

      expect(outcome).to.equal('locked');
    });
  }

  for (const {title, createCluster} of nodeRedisPackagesFor('Cluster')) {
    together(
      `does not wait for a dead login of a client with \`minimizeConnections\`, with ${title}`,
      async () => {
        await using cluster = await ProxiedCluster.start();
        const {addresses, natMap} = cluster.place;
        const rootNodes = [{socket: {...addresses[0]}}];
        const client = createCluster({
          rootNodes,
          nodeAddressMap: {...natMap},
          minimizeConnections: true,
        });
        await client.on('error', () => {}).connect();
        using _ = closing(() => client.destroy());
        at(cluster.proxies, 2).drop();
        client.get(THIRD).catch(() => {});
        await pass(200);
        at(cluster.proxies, 2).forget();
        await using locker = new Locker(client);

        expect(
          await locker.using(THIRD, {ifUnavailable: () => 'fallback'}, () => 'locked'),
        ).to.equal('locked');
      },
    );
  }
});

describe('a locker with `replicas` on one server', () => {
  it('tries a further connection while the try before it hangs', async () => {
    await using servers = await startReplicated();
    await using proxy = await startProxy(servers.master);
    const client = new Redis(proxy.url).on('error', () => {});
    using _ = closing(() => client.disconnect());
    await using locker = new Locker(client, {replicas: 1});
    const lock = await locker.acquire('report', {ttlMs: 5000});

    proxy.drop();
    const acquiring = locker.acquire('job');
    await pass(1200);
    proxy.forget();
    await Promise.all([acquiring, pass(5000)]);

    expect(lock.isHeld).to.equal(true);
  });
});
