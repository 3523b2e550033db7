import {clientOf} from '../../../src/redis/clients/index.ts';
import {expect} from 'chai';
import {spawn} from 'node:child_process';
import {once} from 'node:events';
import {fileURLToPath} from 'node:url';

import {closing} from '../../support/clients/closing.ts';
import {nodeRedisPackagesFor} from '../../support/clients/packages.ts';
import {concurrentTests} from '../../support/concurrent-tests.ts';
import type {RedisServer} from '../../support/servers/redis-server.ts';
import {startRedis} from '../../support/servers/start-redis.ts';
import {until} from '../../support/until.ts';

const WORKER = fileURLToPath(new URL('workers/closed-sentinel.worker.ts', import.meta.url));

const startSentinelOf = ({host, port}: RedisServer): Promise<RedisServer> =>
  startRedis({args: ['--sentinel'], config: `sentinel monitor primary ${host} ${port} 1\n`});

describe('a process that closes its Sentinel client while the master is down', () => {
  const together = concurrentTests();

  for (const {title, folder} of nodeRedisPackagesFor('Sentinel')) {
    for (const when of ['before the crash', 'after the crash', 'after the client was closed']) {
      together(`ends if callers have waited ${when}, with ${title}`, async () => {
        await using master = await startRedis();
        await using sentinel = await startSentinelOf(master);
        const args = ['--no-warnings', WORKER, folder, String(sentinel.port), when];
        const child = spawn(process.execPath, args, {
          stdio: ['pipe', 'pipe', 'inherit'],
          timeout: 15_000,
        });
        const exited = once(child, 'exit');
        await Promise.race([once(child.stdout, 'data'), exited]);

        await master.kill();
        child.stdin.end();

        expect(await exited).to.deep.equal([0, null]);
      });
    }
  }
});

describe('a subscription that begins while the master of a Sentinel client is down', () => {
  for (const {title, createSentinel} of nodeRedisPackagesFor('Sentinel')) {
    it(`delivers when the master is back, with ${title}`, async () => {
      await using master = await startRedis();
      await using sentinel = await startSentinelOf(master);
      const sentinelRootNodes = [{host: sentinel.host, port: sentinel.port}];
      const client = createSentinel({name: 'primary', sentinelRootNodes}).on('error', () => {});
      await client.connect();
      using _ = closing(() => client.destroy());
      await master.kill();
      await until(() => client.getMasterNode() === undefined);
      const messages: unknown[] = [];

      const subscription = clientOf(client).subscribe?.('news', (text) => messages.push(text));
      await master.restart();
      await subscription?.ready;
      await client.publish('news', 'back');

      await until(() => messages.includes('back'));
    });
  }
});
