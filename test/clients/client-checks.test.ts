import {expect} from 'chai';
import {QuorumError, type RedisClient} from 'holdfast';
import {clientChecks} from 'holdfast/testing';
import {Redis} from 'ioredis';

import {concurrentTests} from '../support/concurrent-tests.js';
import {MemoryNodes} from '../support/memory-nodes.js';
import {at} from '../support/nodes.js';
import {rejectionOf} from '../support/rejection.js';
import {ownServersOnly} from '../support/servers/own-servers-only.js';
import {startRedis} from '../support/servers/start-redis.js';

function runCheck(checks: ReturnType<typeof clientChecks>, partOfName: string): Promise<void> {
  const check = checks.find(({name}) => name.includes(partOfName));
  return (check ?? expect.fail('the check is missing')).run();
}

/** Runs the check on a machine that stalls until the first pauses of the server are over. */
async function runWithMissedPauses(count: number): Promise<void> {
  await using server = await startRedis();
  const admin = new Redis(server.url);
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
  return await runCheck(checks, 'does not reply').finally(() => admin.disconnect());
}

/** Runs the check with clients that close for good when a reply takes over 300 ms. */
async function runWithFragileClient(): Promise<void> {
  await using server = await startRedis();
  const redis = new Redis(server.url);
  const connect = async (): Promise<RedisClient> => {
    let isClosed = false;
    return {
      async send(command, args) {
        const sentAt = performance.now();
        const reply = isClosed ? undefined : await redis.call(command, ...args);
        isClosed ||= performance.now() - sentAt > 300;
        if (isClosed) throw new Error('The client is closed');
        return reply;
      },
    };
  };
  const checks = clientChecks({
    connect,
    disconnect: () => {},
    send: (command, ...args) => redis.call(command, ...args),
  });
  return await runCheck(checks, 'does not reply').finally(() => redis.disconnect());
}

describe('the check of a client whose server does not reply', () => {
  const together = concurrentTests();

  before(ownServersOnly);

  together(
    'is repeated if the pause of the server was over before the client was tried',
    async () => {
      expect(await runWithMissedPauses(1)).to.equal(undefined);
    },
  );

  together('fails if the client stays closed after one slow reply', async () => {
    const error = await rejectionOf(runWithFragileClient());

    expect(error).to.be.an.instanceOf(QuorumError);
  });

  together('fails if no call ever throws', async () => {
    const error = await rejectionOf(runWithMissedPauses(Infinity));

    expect(String(error)).to.include('no QuorumError');
  });
});

describe('the check that a waiter gets a released lock at once', () => {
  const memory = new MemoryNodes();

  const send: RedisClient['send'] = async (command, args) => {
    await new Promise((resolve) => setTimeout(resolve, 200));
    return at(memory.all, 0).send(command, args);
  };

  it('fails if each request of the client takes 200 ms', async () => {
    const checks = clientChecks({
      connect: async () => ({send}),
      disconnect: () => {},
      send: (command, ...args) => send(command, args),
    });

    const error = await rejectionOf(memory.clock.until(runCheck(checks, 'at once')));

    expect(String(error)).to.match(/it took \d+ ms/);
  });
});
