import {expect} from 'chai';
import {Locker} from 'holdfast';
import {Redis} from 'ioredis';
import {once} from 'node:events';

import {connecting} from '../clients/support/clients.js';
import {atLeastOne, SENTINEL_NAME} from '../clients/support/place.js';
import {concurrentTests} from '../support/concurrent-tests.js';
import {newName} from '../support/names.js';
import {at} from '../support/nodes.js';
import {ownServersOnly} from '../support/servers/own-servers-only.js';
import {haveReplicated} from '../support/servers/start-replicated.js';
import {startSentinel} from '../support/servers/start-sentinel.js';
import {until} from '../support/until.js';
import {expectUnharmed, failOverUnderLoad} from './support/clients-under-load.js';
import {PlannedGroup} from './support/planned-group.js';

// The shortest TTL that docs/redis-setups.md allows for planned fail-overs. Renewals can fail for
// about two seconds, until a replica follows the new master. A third of the TTL may already be gone
// when the fail-over begins.
const TTL_MS = 5000;
const SILENCE_MS = 5000;

describe('a planned fail-over', () => {
  const together = concurrentTests();

  before(ownServersOnly);

  it('causes a warning if it could promote a replica that has not confirmed the newest locks', async () => {
    await using group = await startSentinel(SENTINEL_NAME, SILENCE_MS, 2, {priorities: [10]});
    const {name, sentinels} = group;
    const warning = once(process, 'warning');
    const client = new Redis({sentinels: sentinels.map(({host, port}) => ({host, port})), name});
    await using locker = new Locker(client, {replicas: 1});

    await locker.using(newName(), () => {});

    expect(String(await warning)).to.include('`replica-priority`');
    client.disconnect();
  });

  it('gives no new lock to two holders under load, lets fencing tokens grow, and keeps the writes of later sections', async () => {
    await using group = await PlannedGroup.start();
    await group.hurry();

    const experiences = await failOverUnderLoad({
      libraries: ['ioredis 6', 'redis 6'],
      replicas: 1,
      open: (library) => group.open(library),
      failOver: () => group.failOver(),
    });

    for (const experience of experiences) expectUnharmed(experience);
  });

  together(
    'leaves a lock free that was released just before, although the old master has not told the new one',
    async () => {
      await using group = await PlannedGroup.start(1);
      const clients = await Promise.all(
        ['ioredis 6', 'redis 6'].map((library) => group.open(library)),
      );
      const lockers = clients.flatMap(({client}) =>
        [0, 1].map((replicas) => new Locker(client, {replicas, ttlMs: 60_000})),
      );
      const names = lockers.map(() => newName());
      const locks = await Promise.all(
        lockers.map((locker, index) => locker.acquire(at(names, index))),
      );
      await group.stopReplication();

      const releases = await Promise.all(locks.map((lock) => lock.release()));
      const master = new Redis(await group.promote());
      const next = new Locker(master);
      // A lock whose release is lost would stay for its TTL, which is twice as long as this wait.
      const acquired = await Promise.all(
        names.map((name) => next.using(name, {timeoutMs: 30_000}, () => true).catch(String)),
      );
      await Promise.all([next, ...lockers].map((locker) => locker.close()));
      await Promise.all(clients.map(({close}) => close()));
      master.disconnect();

      expect(releases).to.deep.equal([true, true, true, true]);
      expect(acquired).to.deep.equal([true, true, true, true]);
    },
  );

  // The old master goes on for ten seconds, and at first its other replica still confirms what it writes.
  together(
    'takes no lock with `replicas: 1` from its holder, whichever client that uses',
    async () => {
      await using group = await startSentinel(SENTINEL_NAME, SILENCE_MS, 2);
      const place = {
        topology: 'Sentinel',
        addresses: atLeastOne(group.sentinels),
        masters: [],
        stop: async () => {},
      } as const;
      const clients = await Promise.all(connecting.map((library) => library.open(place)));
      const lockers = clients.map(({client}) => new Locker(client, {ttlMs: TTL_MS, replicas: 1}));
      const names = lockers.map(() => newName());
      const locks = await Promise.all(
        lockers.map((locker, index) => locker.acquire(at(names, index))),
      );
      // Sentinel may promote either replica, so both must have the locks.
      await haveReplicated(group.master, 2);

      const sentinel = new Redis(at(group.sentinels, 0).url, {
        enableReadyCheck: false,
        protocol: 2,
      });
      await sentinel.call('SENTINEL', 'FAILOVER', SENTINEL_NAME);
      let promoted: Redis | undefined;
      const replicas = group.replicas.map(({url}) => new Redis(url));
      await until(async () => {
        const roles = await Promise.all(replicas.map((replica) => replica.call('ROLE')));
        promoted = replicas[roles.findIndex((role) => String(role).startsWith('master'))];
        return promoted !== undefined;
      });
      const startedAt = performance.now();
      await using other = new Locker(promoted ?? expect.fail('nobody was promoted'));
      const taken: string[] = [];
      await until(async () => {
        for (const name of names) {
          if ((await other.tryAcquire(name)) !== undefined) taken.push(name);
        }
        return performance.now() - startedAt > 1.5 * TTL_MS;
      }, 3 * TTL_MS);
      const releases = await Promise.all(locks.map((lock) => lock.release()));
      await Promise.all(lockers.map((locker) => locker.close()));
      for (const redis of [sentinel, ...replicas]) redis.disconnect();
      await Promise.all(clients.map(({close}) => close()));

      expect(taken).to.deep.equal([]);
      expect(releases).to.not.include(false);
    },
  );
});
