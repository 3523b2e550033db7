// What the adapters conclude from the state of a client. If a release changed the meaning of that
// state, no call would fail, but locks would be unsafe. undocumented-members.test.ts checks the names.
import {clientOf} from '../../../src/redis/clients/index.ts';
import {expect} from 'chai';

import type {RedisServer} from '../../support/servers/redis-server.ts';
import {startRedis} from '../../support/servers/start-redis.ts';
import {sweepOfClients} from '../../support/sweeps.ts';
import {closing} from '../../support/clients/closing.ts';
import {
  ioredisPackages,
  isAtLeast,
  nodeRedisPackages,
  supports,
} from '../../support/clients/packages.ts';

describe('the adapter of a client', () => {
  let server: RedisServer;

  before(async () => {
    server = await startRedis();
  });

  after(() => server?.stop());

  for (const each of sweepOfClients(ioredisPackages)) {
    it(`tells a new connection from the last one by \`stream\`, with ${each.title}`, async () => {
      const client = new each.Redis(server.url);
      using _ = closing(() => client.disconnect());
      await client.ping();
      const first = clientOf(client).epoch?.();

      client.disconnect(true);
      await new Promise((resolve) => client.once('ready', resolve));

      expect(clientOf(client).epoch?.()).to.include({remotePort: server.port}).and.not.equal(first);
    });

    it(`finds the selected database in \`condition\`, also during a reconnect, with ${each.title}`, async () => {
      const client = new each.Redis(server.url);
      using _ = closing(() => client.disconnect());
      const describeOwnConnection = async () => {
        const own = clientOf(client).own?.masterOf?.('')?.open() ?? expect.fail();
        return own.ready.then(() => own.send('CLIENT', ['INFO'])).finally(() => own.close());
      };
      await client.select(3);
      expect(await describeOwnConnection()).to.include(' db=3 ');

      client.disconnect(true);
      await new Promise((resolve) => client.once('connecting', resolve));
      const reconnected = new Promise((resolve) => client.once('ready', resolve));

      expect(await describeOwnConnection()).to.include(' db=3 ');
      // The client repeats its SELECT, whose rejection by a disconnect nobody would handle.
      await reconnected;
      await client.ping();
    });
  }

  // Version 5.0 has no cache.
  for (const each of sweepOfClients(nodeRedisPackages).filter((one) => isAtLeast(one, '5.1'))) {
    it(`finds \`clientSideCache\` in each kind of client, with ${each.title}`, () => {
      const {url, host, port} = server;
      const cached = {RESP: 3, clientSideCache: {maxEntries: 10}} as const;
      const clients = {
        server: each.createClient({url, ...cached}),
        Cluster: each.createCluster({rootNodes: [{url}], ...cached}),
        Sentinel: each.createSentinel({name: 'main', sentinelRootNodes: [{host, port}], ...cached}),
      };

      for (const kind of ['server', 'Cluster', 'Sentinel'] as const) {
        if (!supports(each, kind)) continue;
        expect(clientOf(clients[kind]), kind).to.have.property('updateCache').that.is.a('function');
      }
    });
  }
});
