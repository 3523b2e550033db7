import {expect} from 'chai';
import {Locker, LockTimeoutError, type RedisClient} from 'holdfast';
import {Redis} from 'ioredis';
import {once} from 'node:events';
import {inspect} from 'node:util';

import {concurrentTests} from '../support/concurrent-tests.js';
import {block} from '../support/block.js';
import {rejectionOf} from '../support/rejection.js';
import {until} from '../support/until.js';
import {newName} from '../support/names.js';
import {at, keyOf} from '../support/nodes.js';
import {oneNode, type Topology} from '../support/topologies.js';

const messageOf = async (promise: Promise<unknown>): Promise<string> =>
  String(await rejectionOf(promise));

describe('a lock that is printed', () => {
  it('shows what it locks and for how long, and not its token', async () => {
    const topology = await oneNode.get();
    await using locker = new Locker(topology.connect());
    const name = newName();
    const lock = await locker.acquire(name);

    const {remainingMs, ...shown}: Record<string, unknown> = JSON.parse(JSON.stringify(lock));

    expect(shown).to.deep.equal({resources: [name], isHeld: true, fence: lock.fence});
    expect(remainingMs).to.be.above(0);
    for (const text of [JSON.stringify([lock]), inspect([lock], {depth: 9, showHidden: true})]) {
      expect(text).to.include(name).and.to.include(String(lock.fence));
      expect(text).to.not.include(lock.token);
    }
  });
});

describe('an error message', () => {
  const together = concurrentTests();
  let topology: Topology;
  let admin: Redis;

  before(async () => {
    topology = await oneNode.get();
    admin = at(topology.direct, 0);
  });

  together(
    'has neither the password nor the command of a client, also when it is printed with its causes',
    async () => {
      await admin.acl('SETUSER', 'somebody', 'on', '>right', '~*', '+@all');
      const password = 'a wrong password';
      const client = new Redis(at(topology.place.urls, 0), {username: 'somebody', password});
      client.on('error', () => {});
      await using locker = new Locker(client);

      const error = await rejectionOf(locker.acquire(newName(), {timeoutMs: 300}));
      client.disconnect();
      await admin.acl('DELUSER', 'somebody');

      expect(String(error)).to.match(/WRONGPASS/);
      expect(inspect(error, {depth: Infinity, getters: true})).to.not.include(password);
      expect(JSON.stringify(error)).to.not.include(password);
    },
  );

  together('says that the lock is busy, also to callers who waited behind others', async () => {
    const name = newName();
    await using holder = new Locker(topology.connect());
    await using locker = new Locker(topology.connect());
    await holder.acquire(name);

    const errors = await Promise.all(
      [1, 2, 3].map(() => rejectionOf(locker.acquire(name, {timeoutMs: 300}))),
    );

    for (const error of errors) expect(error).to.be.an.instanceOf(LockTimeoutError);
  });

  together('says why there is no connection, however short the wait', async () => {
    const client = new Redis({port: 1});
    client.on('error', () => {});
    await using locker = new Locker(client);

    const messages = [
      await messageOf(locker.acquire(newName(), {timeoutMs: 300})),
      await messageOf(locker.acquire(newName(), {timeoutMs: 50})),
    ];
    client.disconnect();

    for (const message of messages) expect(message).to.include('ECONNREFUSED');
  });

  together(
    'names the command that an ACL user lacks, and what else is wrong with its client',
    async () => {
      const user = {username: newName(), password: 'secret'};
      const rules = ['reset', 'on', '>secret', 'allkeys', 'allchannels', '+@all', '-set'];
      await admin.call('ACL', 'SETUSER', user.username, ...rules);
      const {port, host} = admin.options;
      const forbidden = new Redis({port, host, ...user} as {port: number; host: string});
      const stranger = new Redis({port, host, ...user, password: 'wrong'} as {port: number});
      const clients = [forbidden, stranger];
      for (const client of clients) client.on('error', () => {});
      const lockers = clients.map((client) => new Locker(client, {timeoutMs: 500}));

      const messages = await Promise.all(
        lockers.map((locker) => messageOf(locker.acquire(newName()))),
      );
      await Promise.all(lockers.map((locker) => locker.close()));
      for (const client of clients) client.disconnect();
      await admin.call('ACL', 'DELUSER', user.username);

      expect(messages[0]).to.match(/NOPERM the user needs permission to run .*\bSET\b/);
      expect(messages[1]).to.include('WRONGPASS').and.to.include('check the user name');
    },
  );

  it('says that the same process has the lock', async () => {
    const name = newName();
    await using locker = new Locker(topology.connect());
    await locker.acquire(name);

    const message = await messageOf(locker.acquire(name, {timeoutMs: 50}));

    expect(message).to.match(/it is held by this process\. If /);
  });

  it('says for how long the event loop was blocked when that has cost the lock', async () => {
    await using locker = new Locker(topology.connect(), {ttlMs: 300});

    const message = await messageOf(locker.using(newName(), () => block(600)));

    expect(message).to.match(/event loop was blocked, .* for \d{3} ms; .*`keepAlive: "worker"`/);
  });
});

describe('a client that connects on demand', () => {
  it('is not connected before the first request', async () => {
    const client = new Redis({port: 1, lazyConnect: true});
    const locker = new Locker(client);
    const {status} = client;
    await locker.close();

    expect(status).to.equal('wait');
  });
});

describe('a client that holds a request back', () => {
  it('leaves no lock behind when it sends the acquisition after the release', async () => {
    const topology = await oneNode.get();
    const redis = at(topology.direct, 0);
    const name = newName();
    const gate = new AbortController();
    let reply: unknown;
    const client: RedisClient = {
      async send(command, args) {
        const isHeldBack = !gate.signal.aborted && args.includes(keyOf(name)) && args.length === 8;
        if (!isHeldBack) return redis.call(command, ...args);
        await once(gate.signal, 'abort');
        reply = await redis.call(command, ...args);
        return reply;
      },
    };
    await using locker = new Locker(client, {ttlMs: 30_000, nodeTimeoutMs: 700});
    await locker.using(newName('warm-up'), () => {});
    await rejectionOf(locker.tryAcquire(name));

    gate.abort();
    await until(() => reply !== undefined);

    await until(async () => (await redis.exists(keyOf(name))) === 0, 500);
  });
});
