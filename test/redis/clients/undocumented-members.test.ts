// Lists each member, event and option that holdfast uses although the client's manual leaves it out.
// Most of this code has a fallback, so a rename in a new release would fail no call. Here it fails a
// test that names the member. `npm run test:peers` runs this file with the oldest and newest releases.
//
// The members of ioredis-mock are in test/testing/ioredis-mock.online.ts, because that package has to
// be downloaded. Of Bun's client, holdfast uses only documented members.
import {Redis as Upstash} from '@upstash/redis';
import {once} from 'node:events';
import {createRequire} from 'node:module';
import type * as redis from 'redis';

import {optionsOf, selectedDatabaseOf} from '../../../src/redis/clients/node-redis/options.ts';
import {closing} from '../../support/clients/closing.ts';
import {expectMembers} from '../../support/clients/expect-members.ts';
import {
  ioredisPackages,
  isAtLeast,
  nodeRedisPackages,
  supports,
} from '../../support/clients/packages.ts';
import type {RedisServer} from '../../support/servers/redis-server.ts';
import {
  PATIENT_CLUSTER,
  startCluster,
  type RedisCluster,
} from '../../support/servers/start-cluster.ts';
import {startRedis} from '../../support/servers/start-redis.ts';

const IOREDIS = 'redis/clients/ioredis';
const REDIS = 'redis/clients/node-redis';
const UPSTASH = 'redis/clients/upstash.ts';

const ignore = (): void => {};

/** Returns an object that gets the first argument of each of these events, under the event's name. */
function recordEvents(client: object, names: readonly string[]): object {
  const events: Record<string, unknown> = {};
  for (const name of names) Object(client).on(name, (value: unknown) => (events[name] ??= value));
  return events;
}

describe('the undocumented members that holdfast uses', () => {
  let server: RedisServer;
  let sentinel: RedisServer;
  let cluster: RedisCluster;

  before(async () => {
    server = await startRedis();
    const config = `sentinel monitor main ${server.host} ${server.port} 1`;
    sentinel = await startRedis({args: ['--sentinel'], config});
    cluster = await startCluster(PATIENT_CLUSTER, 1);
  });

  after(() => Promise.all([server?.stop(), sentinel?.stop(), cluster?.stop()]));

  const sentinelAddresses = () => [{host: sentinel.host, port: sentinel.port}];
  const clusterAddresses = () => cluster.nodes.map(({host, port}) => ({host, port}));

  for (const each of ioredisPackages) {
    describe(`of ${each.title}`, () => {
      const hasMaintenance = each.name === 'ioredis' && isAtLeast(each, '6.1');

      it('exist in a client of one server', async () => {
        // A socket has `_host` only if it connects to a name.
        const client = new each.Redis(server.port, 'localhost', {family: 4});
        using _ = closing(() => client.disconnect());
        await once(client, 'connect');
        const closeListeners = Object.fromEntries(
          client.listeners('close').map((listener) => [listener.name, listener]),
        );
        const error = await client.select(-1).catch((refusal: unknown) => refusal);

        expectMembers({client, closeListeners, error}, [
          ['client.mode', 'string', `${IOREDIS}/adapter.ts`],
          ['client.stream', 'object', `${IOREDIS}/adapter.ts`],
          ['client.stream._host', 'string', `${IOREDIS}/sentinel.ts`],
          ['client.condition.select', 'number', `${IOREDIS}/client.ts`],
          ['client.retryAttempts', 'number', `${IOREDIS}/giving-up.ts`],
          ['client.manuallyClosing', 'boolean', `${IOREDIS}/giving-up.ts`],
          ['client.connector.connecting', 'boolean', `${IOREDIS}/giving-up.ts`],
          ['client.createBuiltinCommand', 'function', `${IOREDIS}/send.ts`],
          ['client.sendCommand', 'function', `${IOREDIS}/send.ts`],
          ['client.options.disconnectTimeout', 'number', `${IOREDIS}/own-connection.ts`],
          ['closeListeners.connectionCloseHandler', 'function', `${IOREDIS}/reconnect.ts`],
          ['error.command', 'object', 'redis/errors/hide-command.ts'],
          ['error.command.name', 'string', 'cli/redis/ioredis.ts'],
          hasMaintenance && [
            'client.maintenanceManager.isWritePaused',
            'function',
            `${IOREDIS}/adapter.ts`,
          ],
          hasMaintenance && [
            'client.options.maintNotifications',
            'string',
            `${IOREDIS}/own-connection.ts`,
          ],
        ]);
      });

      it('exist in a client that has lost its connection', async () => {
        const client = new each.Redis(server.url);
        using _ = closing(() => client.disconnect());
        await client.ping();

        client.blpop('empty', 0).catch(ignore);
        client.disconnect(true);
        await once(client, 'reconnecting');

        expectMembers({client}, [
          ['client.prevCondition.select', 'number', `${IOREDIS}/client.ts`],
          ['client.prevCommandQueue', 'object', `${IOREDIS}/reconnect.ts`],
        ]);
      });

      it('exist in a command', () => {
        const client = new each.Redis(server.url, {lazyConnect: true});
        const methods = Object(client).createBuiltinCommand?.('ping');
        const receiver = {options: {}, sendCommand: (command: object) => command};

        expectMembers({methods}, [['methods.string', 'function', `${IOREDIS}/send.ts`]]);
        expectMembers({command: methods.string.call(receiver, [])}, [
          ['command.setTimeout', 'function', `${IOREDIS}/send.ts`],
          ['command.toWritable', 'function', `${IOREDIS}/send.ts`],
          ['command.reject', 'function', `${IOREDIS}/send.ts`],
          [
            'command.constructor.FLAGS.ENTER_SUBSCRIBER_MODE',
            'object',
            `${IOREDIS}/old-clients.ts`,
          ],
          // With this member, the client would be refused as version 4.
          ['command.isCustomCommand', 'undefined', `${IOREDIS}/old-clients.ts`],
        ]);
      });

      it('exist in a Sentinel client that finds no master', async () => {
        const client = new each.Redis({
          sentinels: sentinelAddresses(),
          name: 'unknown',
          lazyConnect: true,
          sentinelRetryStrategy: () => null,
        }).on('error', ignore);
        const events = recordEvents(client, ['sentinelError']);

        await client.connect().catch(ignore);

        expectMembers({client, events}, [
          ['client.connector.connecting', 'boolean', `${IOREDIS}/giving-up.ts`],
          ['client.options.updateSentinels', 'boolean', `${IOREDIS}/sentinel.ts`],
          ['client.options.sentinelReconnectStrategy', 'function', `${IOREDIS}/blueprint.ts`],
          ['events.sentinelError', 'object', 'cli/redis/ioredis.ts'],
        ]);
      });

      it('exist in a Cluster client', async () => {
        const client = new each.Cluster(clusterAddresses());
        using _ = closing(() => client.disconnect());
        await client.get('key');
        const [master] = client.nodes('master');

        expectMembers({client, master}, [
          ['client.startupNodes', 'object', `${IOREDIS}/blueprint.ts`],
          ['client.connectionEpoch', 'number', `${IOREDIS}/masters.ts`],
          ['client.refreshSlotsCache', 'function', `${IOREDIS}/masters.ts`],
          ['client.slots.0.0', 'string', `${IOREDIS}/masters.ts`],
          ['client.retryAttempts', 'number', `${IOREDIS}/giving-up.ts`],
          ['client.manuallyClosing', 'boolean', `${IOREDIS}/giving-up.ts`],
          ['client.createBuiltinCommand', 'function', `${IOREDIS}/send.ts`],
          ['client.sendCommand', 'function', `${IOREDIS}/send.ts`],
          ['master.options.host', 'string', `${IOREDIS}/masters.ts`],
          ['master.options.port', 'number', `${IOREDIS}/masters.ts`],
          ['master.asking', 'function', `${IOREDIS}/asking.ts`],
        ]);
      });

      it('exist in a Cluster client that finds no Cluster', async () => {
        const options = {lazyConnect: true, clusterRetryStrategy: () => null};
        const client = new each.Cluster([server.url], options);
        const events = recordEvents(client, ['error']);

        await client.connect().catch(ignore);

        expectMembers({events}, [
          ['events.error.lastNodeError', 'object', 'common/texts/message-of.ts'],
        ]);
      });
    });
  }

  for (const each of nodeRedisPackages) {
    describe(`of ${each.title}`, () => {
      const load = () => createRequire(import.meta.url)(each.folder) as typeof redis;
      const hasKeyPrefix = isAtLeast(each, '6.1');
      const prefixed: object = {keyPrefix: 'app:'};

      it('exist in a client of one server', async () => {
        const client = await each.createClient({url: `${server.url}/1`, ...prefixed}).connect();
        using _ = closing(() => client.destroy());
        const trace = {database: selectedDatabaseOf(client)};

        expectMembers({client, transaction: client.multi(), trace}, [
          ['client._self', 'object', `${REDIS}/giving-up.ts`],
          ['client.options.socket', 'object', `${REDIS}/own-connection.ts`],
          ['client.options.database', 'number', `${REDIS}/own-connection.ts`],
          ['transaction.addCommand', 'function', `${REDIS}/options.ts`],
          hasKeyPrefix && ['client._keyPrefix', 'string', `${REDIS}/options.ts`],
          isAtLeast(each, '5.12') && ['trace.database', 'number', `${REDIS}/options.ts`],
        ]);
      });

      // Version 5.0.0 has neither `createClientPool` nor a cache.
      if (isAtLeast(each, '5.1')) {
        it('exist in a pool', () => {
          const pool = load().createClientPool({url: server.url, ...prefixed});

          expectMembers({pool}, [
            ['pool._self', 'object', `${REDIS}/giving-up.ts`],
            hasKeyPrefix && ['pool._keyPrefix', 'string', `${REDIS}/options.ts`],
          ]);
        });

        it('exist in the cache of a client', async () => {
          const cached = {RESP: 3, clientSideCache: {maxEntries: 10}} as const;
          const client = await each.createClient({url: server.url, ...cached}).connect();
          using _ = closing(() => client.destroy());
          await client.get('key');
          const [[, entry] = []] = Object(client.clientSideCache).entryEntries?.() ?? [];

          expectMembers({client, entry}, [
            ['client.clientSideCache.clear', 'function', `${REDIS}/cache.ts`],
            ['client.clientSideCache.entryEntries', 'function', `${REDIS}/cache.ts`],
            ['entry.invalidate', 'function', `${REDIS}/cache.ts`],
          ]);
        });
      }

      if (supports(each, 'Cluster')) {
        it('exist in a Cluster client', async () => {
          const rootNodes = clusterAddresses().map((socket) => ({socket}));
          const client = each.createCluster({rootNodes, ...prefixed});
          await client.connect();
          using _ = closing(() => client.destroy());

          expectMembers({client}, [
            ['client._self', 'object', `${REDIS}/old-clients.ts`],
            ['client._options', 'object', `${REDIS}/options.ts`],
            ['client._slots.rediscover', 'function', `${REDIS}/cluster.ts`],
            ['client.nodeClient', 'function', `${REDIS}/cluster.ts`],
            ['client.slots.0.master.address', 'string', `${REDIS}/cluster.ts`],
            ['client.masters.0.address', 'string', `${REDIS}/cluster.ts`],
            ['client.masters.0.client', 'object', `${REDIS}/cluster.ts`],
            // With this member, the client would be duplicated like a client of one server.
            ['client.options', 'undefined', `${REDIS}/own-connection.ts`],
            hasKeyPrefix && ['client._keyPrefix', 'string', `${REDIS}/options.ts`],
          ]);
        });
      }

      if (supports(each, 'Sentinel')) {
        it('exist in a Sentinel client', async () => {
          const sentinelRootNodes = sentinelAddresses();
          const client = each.createSentinel({name: 'main', sentinelRootNodes, ...prefixed});
          const events = recordEvents(client, ['topology-change']);
          await client.connect();
          await using _ = {[Symbol.asyncDispose]: () => client.destroy()};
          // These options can be read only while `duplicate` passes them to `this.constructor`.
          const optionsOfDuplicate = optionsOf(client);

          expectMembers({client, events, optionsOfDuplicate}, [
            ['client._self', 'object', `${REDIS}/options.ts`],
            ['client._execute', 'function', `${REDIS}/pooled-client.ts`],
            ['client.getMasterNode', 'function', `${REDIS}/sentinel.ts`],
            ['client.getSentinelNode', 'function', `${REDIS}/sentinel.ts`],
            ['events.topology-change', 'object', `${REDIS}/pooled-client.ts`],
            ['optionsOfDuplicate.name', 'string', `${REDIS}/options.ts`],
            hasKeyPrefix && ['client._keyPrefix', 'string', `${REDIS}/options.ts`],
          ]);
          expectMembers({master: client.getMasterNode(), sentinel: client.getSentinelNode()}, [
            ['master.host', 'string', 'redis/clients/shared/address.ts'],
            ['master.port', 'number', 'redis/clients/shared/address.ts'],
            ['sentinel.host', 'string', 'redis/clients/shared/address.ts'],
            ['sentinel.port', 'number', 'redis/clients/shared/address.ts'],
          ]);
        });
      }

      if (isAtLeast(each, '6.4')) {
        it('exist in a multi-database client', () => {
          const database = {options: {url: server.url}};
          const {client} = load().createMultiDbClient({databases: [database, database]});

          expectMembers({client}, [['client._mgr', 'object', `${REDIS}/client.ts`]]);
        });
      }
    });
  }

  describe('of @upstash/redis', () => {
    it('exist in a client', () => {
      // The client sends nothing before its first command.
      const upstash = new Upstash({url: `http://${server.host}:${server.port}`, token: 'secret'});

      expectMembers({upstash}, [
        ['upstash.client.request', 'function', UPSTASH],
        ['upstash.client.baseUrl', 'string', UPSTASH],
        ['upstash.client.retry.attempts', 'number', UPSTASH],
        ['upstash.client.retry.backoff', 'function', UPSTASH],
      ]);
    });
  });
});
