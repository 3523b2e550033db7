import {expect} from 'chai';
import {clientChecks} from 'holdfast/testing';
import {Redis} from 'ioredis';

import {rejectionOf} from '../support/rejection.js';
import {ownServersOnly} from '../support/servers/own-servers-only.js';
import type {RedisServer} from '../support/servers/redis-server.js';
import {startRedis} from '../support/servers/start-redis.js';

describe('the check of a client whose server does not reply', () => {
  let server: RedisServer;
  let admin: Redis;

  before(ownServersOnly);

  before(async () => {
    server = await startRedis();
    admin = new Redis(server.url);
  });

  after(async () => {
    admin?.disconnect();
    await server?.stop();
  });

  /** Runs the check on a machine that stalls until the first pauses of the server are over. */
  function runWithMissedPauses(count: number): Promise<void> {
    let pauses = 0;
    const checks = clientChecks({
      connect: async () => new Redis(server.url),
      disconnect: (client) => client.disconnect(),
      async send(command, ...args) {
        await admin.call(command, ...args);
        pauses += 1;
        if (pauses <= count) await admin.ping();
      },
    });
    const check = checks.find(({name}) => name.includes('does not reply'));
    return (check ?? expect.fail('the check is missing')).run();
  }

  it('is repeated if the pause of the server was over before the client was tried', async () => {
    expect(await runWithMissedPauses(1)).to.equal(undefined);
  });

  it('fails if no call ever throws', async () => {
    const error = await rejectionOf(runWithMissedPauses(Infinity));

    expect(String(error)).to.include('no QuorumError');
  });
});
