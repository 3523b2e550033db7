import {expect} from 'chai';
import {Locker} from '../../../src/index.ts';
import {hashSetIfGreater} from '../../../src/utilities/index.ts';
import {Cluster, Redis} from 'ioredis';
import {once} from 'node:events';

import {closing} from '../../support/clients/closing.ts';
import {concurrentTests} from '../../support/concurrent-tests.ts';
import {startCluster} from '../../support/servers/start-cluster.ts';
import {startRedis} from '../../support/servers/start-redis.ts';

describe('an ioredis client that reconnects at every error', () => {
  const together = concurrentTests();

  // With the result 2, ioredis also sends the failed command again.
  for (const result of [true, 2] as const) {
    function optionsWith(errors: string[]) {
      const reconnectOnError = ({message}: Error) => (errors.push(message), result);
      return {enableOfflineQueue: false, reconnectOnError};
    }

    together(`loads scripts and keeps its connection through a pause: ${result}`, async () => {
      await using server = await startRedis();
      const errors: string[] = [];
      const client = new Redis(server.url, optionsWith(errors)).on('error', () => {});
      using _ = closing(() => client.disconnect());
      await once(client, 'ready');
      await using locker = new Locker(client, {ttlMs: 3000});
      await locker.using('a', () => {});

      const isBack = new Promise((resolve) => client.once('ready', resolve));
      await server.restart();
      await isBack;
      const paused = new Promise((resolve) => locker.on('recovery:paused', resolve));
      await Promise.all([paused, locker.using('a', () => {})]);
      await hashSetIfGreater(client, 'key', 'field', 1);

      expect(errors).to.deep.equal([]);
    });

    together(`loads scripts on each master of a Cluster: ${result}`, async () => {
      await using cluster = await startCluster();
      const errors: string[] = [];
      const {reconnectOnError} = optionsWith(errors);
      const client = new Cluster([...cluster.nodes], {redisOptions: {reconnectOnError}});
      using _ = closing(() => client.disconnect());
      await once(client, 'ready');
      await using locker = new Locker(client);

      for (const name of ['{a}', '{b}', '{c}']) await locker.using(name, () => {});

      expect(errors).to.deep.equal([]);
    });
  }
});
