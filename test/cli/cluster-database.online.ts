import {expect} from 'chai';
import {Redis} from 'ioredis';

import {newName} from '../support/names.ts';
import {installed} from '../support/servers/find-redis.ts';
import type {RedisServer} from '../support/servers/redis-server.ts';
import {until} from '../support/until.ts';
import {check} from './check/support/check.ts';
import {callMain, COMMAND} from './support/call-main.ts';
import {copiesWithEachClient, PACKAGES} from './support/each-client.ts';

describe('the command line on a Valkey Cluster with four databases', () => {
  const copyWith = copiesWithEachClient();
  let server: RedisServer;
  let inDatabase2: Redis;

  before(async function () {
    this.timeout(300_000);
    const valkey = await installed('valkey-server=9');
    const config = 'cluster-enabled yes\ncluster-databases 4\ncluster-announce-ip 127.0.0.1';
    server = await valkey.start({config});
    inDatabase2 = new Redis(server.url, {db: 2});
    await inDatabase2.call('CLUSTER', 'ADDSLOTSRANGE', 0, 16_383);
    await until(async () => (await inDatabase2.cluster('INFO')).includes('state:ok'), 10_000);
  });

  after(async () => {
    inDatabase2?.disconnect();
    await server?.stop();
  });

  for (const name of PACKAGES) {
    const call = (db: number, command: string, ...args: string[]) =>
      callMain([`${server.url}/${db}`], [command, '--cluster', ...args], copyWith(name));

    it(`uses the database of the URL with ${name}`, async () => {
      const job = newName();

      const one = await call(2, 'run', job, '--hold-at-least', '1m', '--', ...COMMAND);

      expect(one, one.stderr).to.include({code: 0, hasRun: true});
      expect(await inDatabase2.exists(`lock:${job}`)).to.equal(1);
      expect((await call(2, 'list')).stdout).to.contain(job);
      expect((await call(0, 'list')).stdout).to.not.contain(job);
      const {levels} = await check(`${server.url}/2`, ['--cluster'], copyWith(name));
      expect(levels).to.include({locks: 'ok', exclusion: 'ok', version: 'ok'});
    });

    it(`does not lock in database 0 in place of one that is missing, with ${name}`, async () => {
      const one = await call(4, 'run', newName(), '--', ...COMMAND);

      expect(one, one.stderr).to.include({code: 64, hasRun: false});
      expect(one.stderr).to.contain('DB index is out of range');
    });
  }
});
