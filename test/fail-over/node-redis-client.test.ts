// Behind a NAT, the address of a connection does not tell its server, and the package `redis` shows
// neither its sockets nor its logins. Several tests take ten seconds, because holdfast follows a
// fail-over for that long.
import {expect} from 'chai';
import {Locker} from 'holdfast';
import {Redis} from 'ioredis';
import {setTimeout as pass} from 'node:timers/promises';

import {nodeRedisPackages, type NodeRedisPackage} from '../clients/support/packages.js';
import {concurrentTests} from '../support/concurrent-tests.js';
import {ownServersOnly} from '../support/servers/own-servers-only.js';
import {startProxy} from '../support/servers/proxy.js';
import {startRedis} from '../support/servers/start-redis.js';
import {until} from '../support/until.js';
import {startAnnouncer, type Facts} from './support/announcer.js';

describe('a Sentinel client of the package redis behind a NAT', () => {
  before(ownServersOnly);

  const together = concurrentTests();

  for (const redis of nodeRedisPackages) {
    together(`gets no lock of an old master after a long login, with ${redis.title}`, async () => {
      await using scene = await startScene(redis);
      const {client, old, onOld} = scene;
      await using locker = await listeningLocker(scene);
      await old.pause();
      scene.cutConnections();
      await until(() => client.getMasterNode() === undefined);

      await scene.switchMaster();
      // The client has begun its login by then.
      await pass(5000);
      scene.moveAddress();
      await pass(5500);
      await old.resume();
      await until(() => client.getMasterNode() !== undefined);
      await client.set('written by', 'the client');
      // The first of these requests may still use a connection of the locker's own.
      for (const name of ['a', 'b', 'c']) {
        await Promise.allSettled([locker.acquire(name, {timeoutMs: 500}), pass(500)]);
      }

      expect(await onOld.get('written by')).to.equal('the client');
      expect(await onOld.keys('lock:?')).to.deep.equal([]);
    });

    together(`gets no first lock if it was reconnecting, with ${redis.title}`, async () => {
      await using scene = await startScene(redis, {hasOneAddress: false});
      const {client, old, onOld} = scene;
      await old.pause();
      scene.cutConnections();
      await until(() => client.getMasterNode() === undefined);
      const writing = client.set('written by', 'the client');
      await pass(3000);

      await scene.switchMaster();
      await using locker = new Locker(client);
      const acquiring = locker.acquire('order', {timeoutMs: 4000});
      await pass(1500);
      await old.resume();
      await Promise.allSettled([writing, acquiring]);

      expect(await onOld.mget('written by', 'lock:order')).to.deep.equal(['the client', null]);
    });

    together(`gets no lock while blocked on the old master, with ${redis.title}`, async () => {
      await using scene = await startScene(redis, {hasOneAddress: false});
      await using locker = await listeningLocker(scene);
      await scene.block();

      await scene.switchMaster();
      await locker.acquire('order', {timeoutMs: 12_000}).catch(() => {});

      expect(await scene.onOld.exists('lock:order')).to.equal(0);
    });

    together(`gets no first lock if it tells its server late, with ${redis.title}`, async () => {
      await using scene = await startScene(redis);
      await scene.block();
      await scene.switchMaster();

      await using locker = new Locker(scene.client);
      await locker.acquire('order', {timeoutMs: 8000}).catch(() => {});

      expect(await scene.onOld.exists('lock:order')).to.equal(0);
    });

    together(
      `waits with its first lock if a master is not demoted, with ${redis.title}`,
      async () => {
        await using scene = await startScene(redis);
        await scene.block();
        await scene.switchMaster({
          runid: 'known',
          'role-reported': 'master',
          'role-reported-time': '60000',
        });

        await using locker = new Locker(scene.client);
        await locker.acquire('order', {timeoutMs: 8000}).catch(() => {});

        expect(await scene.onOld.exists('lock:order')).to.equal(0);
      },
    );

    together(`gets its first lock soon if it is only blocked, with ${redis.title}`, async () => {
      await using scene = await startScene(redis);
      await scene.block();

      await using locker = new Locker(scene.client);
      const lock = await locker.acquire('order', {timeoutMs: 8000});

      expect(await scene.onOld.get('lock:order')).to.equal(lock.token);
    });

    for (const [what, facts] of Object.entries({
      'a replica that has long been down': {},
      'a replica that never answers `INFO`': {flags: 'slave'},
      'a former master that has long been down': {runid: 'known', 'role-reported': 'master'},
    })) {
      together(`is not held up by ${what}, with ${redis.title}`, async () => {
        await using scene = await startScene(redis);
        scene.listSilentServer(facts);
        await scene.block();

        await using locker = new Locker(scene.client);
        const lock = await locker.acquire('order', {timeoutMs: 8000});

        expect(await scene.onOld.get('lock:order')).to.equal(lock.token);
      });
    }

    together(
      `gets locks if it follows the address while blocked, with ${redis.title}`,
      async () => {
        await using scene = await startScene(redis);
        await using locker = await listeningLocker(scene);
        await scene.block();

        // Without the `run_id`, the locker cannot ask the client before that is blocked again.
        scene.sentinel.knowRunId(false);
        await scene.sentinel.promote(scene.next.port);
        scene.moveAddress();
        scene.cutConnections();
        await untilBlocked(scene.onNext);
        await scene.switchMaster();
        const lock = await locker.acquire('order', {timeoutMs: 20_000});

        expect(await scene.onNext.get('lock:order')).to.equal(lock.token);
      },
    );

    together(`gets locks after a restart of the new master, with ${redis.title}`, async () => {
      await using scene = await startScene(redis);
      const {client, sentinel} = scene;
      const first = await listeningLocker(scene);
      const listings = sentinel.listings();
      await scene.switchMaster();
      await until(() => sentinel.listings() > listings);
      await pass(10_500);
      await first.close();

      await scene.restartNext();
      scene.moveAddress();
      scene.cutConnections();
      await client.ping();
      await using locker = new Locker(client);
      const lock = await locker.acquire('order', {timeoutMs: 8000});

      expect(await scene.onNext.get('lock:order')).to.equal(lock.token);
    });

    together(`gets locks while blocked on the new master, with ${redis.title}`, async () => {
      await using scene = await startScene(redis);
      await scene.switchMaster();
      scene.moveAddress();
      scene.cutConnections();
      await scene.block(scene.onNext);

      await using locker = new Locker(scene.client);
      const lock = await locker.acquire('order', {timeoutMs: 20_000});

      expect(await scene.onNext.get('lock:order')).to.equal(lock.token);
    });
  }
});

type Scene = Awaited<ReturnType<typeof startScene>>;

/** Resolves to a locker that has been used, and listens to the sentinel. */
async function listeningLocker({client, sentinel}: Scene): Promise<Locker> {
  const locker = new Locker(client);
  await locker.using('first', () => {});
  await until(() => sentinel.isListenedTo());
  return locker;
}

const runIdOf = async (redis: Redis): Promise<string> =>
  /run_id:(\w+)/.exec(await redis.info('server'))?.[1] ?? '';

const untilBlocked = (server: Redis): Promise<void> =>
  until(async () => (await server.info('clients')).includes('blocked_clients:1'));

/** How a sentinel lists a server that it has known for so long, and has never reached. */
const unreached = ({port}: {port: number}, knownMs: number): Facts => ({
  port: `${port}`,
  runid: '',
  'role-reported-time': `${knownMs}`,
});

/** Starts two masters, and connects a client to the first one. The client never scans by itself. */
async function startScene({createSentinel}: NodeRedisPackage, {hasOneAddress = true} = {}) {
  const [old, next] = await Promise.all([startRedis(), startRedis()]);
  const [onOld, onNext] = [new Redis(old.url), new Redis(next.url).on('error', () => {})];
  const [oldId, nextId] = await Promise.all([runIdOf(onOld), runIdOf(onNext)]);
  const sentinel = await startAnnouncer(old.host, old.port, {port: next.port, runId: nextId});
  sentinel.listServers({port: `${old.port}`, runid: oldId}, {'role-reported': 'slave'});

  const target = {host: old.host, port: old.port};
  const [proxy, ownOfNext] = await Promise.all([startProxy(target), startProxy(next)]);
  const client = createSentinel({
    name: 'main',
    sentinelRootNodes: [sentinel.address],
    RESP: 2,
    scanInterval: 0,
    nodeAddressMap: {
      [`${old.host}:${old.port}`]: {host: old.host, port: proxy.port},
      [`${old.host}:${next.port}`]: {
        host: old.host,
        port: (hasOneAddress ? proxy : ownOfNext).port,
      },
    },
  }).on('error', () => {});
  await client.connect();

  const listNextAsMaster = (runid: string, factsOfOld: Facts = {}): void =>
    sentinel.listServers({port: `${next.port}`, runid}, {...unreached(old, 100), ...factsOfOld});
  const switchMaster = async (factsOfOld?: Facts): Promise<void> => {
    listNextAsMaster(nextId, factsOfOld);
    await sentinel.announce(next.port);
  };
  const restartNext = async (): Promise<void> => {
    await next.restart();
    listNextAsMaster(await runIdOf(onNext));
  };
  const block = async (server = onOld): Promise<void> => {
    client.sendCommand(false, ['BLPOP', 'jobs', '0']).catch(() => {});
    await untilBlocked(server);
  };
  const stop = async (): Promise<void> => {
    await client.destroy();
    for (const each of [onOld, onNext]) each.disconnect();
    sentinel.stop();
    await Promise.all([old, next, proxy, ownOfNext].map((each) => each.stop()));
  };
  return {
    sentinel,
    old,
    next,
    client,
    onOld,
    onNext,
    switchMaster,
    restartNext,
    listSilentServer: (facts: Facts): void =>
      sentinel.listServers(
        {port: `${old.port}`, runid: oldId},
        {...unreached(next, 60_000), flags: 's_down,slave,disconnected', ...facts},
      ),
    block,
    moveAddress: (): void => void (target.port = next.port),
    cutConnections: (): void => proxy.cut(),
    [Symbol.asyncDispose]: stop,
  };
}
