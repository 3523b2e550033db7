import {expect} from 'chai';
import {Locker, LockTimeoutError, type LockerOptions, type RedisClient} from 'holdfast';
import type {Cluster, Redis} from 'ioredis';
import {setTimeout as pass} from 'node:timers/promises';

import {rejectionOf} from '../support/rejection.js';
import {until} from '../support/until.js';
import {Contender} from '../support/contender.js';
import {deafClient} from '../support/deaf-client.js';
import {inMs} from '../support/in-ms.js';
import {isGrowing} from '../support/is-growing.js';
import {newName} from '../support/names.js';
import {at, keyOf, Nodes, queueKeyOf} from '../support/nodes.js';
import {cluster, oneNode, type Topology} from '../support/topologies.js';

// A waiter that depended on the TTL would be seen to wait.
const patient = {ttlMs: 30_000, timeoutMs: 30_000};

/** How long a free lock may stay idle when a waiter is dead or a notification is lost, on a busy machine. */
const SOON_MS = 900;

/** The lockers of one test. Each is a process of its own for the wait queue. */
class Lockers {
  readonly #all: Locker[] = [];
  readonly #connect: () => readonly (Redis | Cluster)[];

  constructor(connect: () => readonly (Redis | Cluster)[]) {
    this.#connect = connect;
  }

  create(
    client: RedisClient | Redis | Cluster = at(this.#connect(), 0),
    options: LockerOptions = patient,
  ): Locker {
    const locker = new Locker(client, options);
    this.#all.push(locker);
    return locker;
  }

  /** Resolves when so many processes wait for a lock. */
  async haveQueued(name: string, count: number): Promise<void> {
    const [observer = this.create()] = this.#all;
    await until(async () => (await observer.inspect(name)).waiters === count);
  }

  async close(): Promise<void> {
    await Promise.all(this.#all.splice(0).map((locker) => locker.close()));
  }
}

for (const layout of [oneNode, cluster]) {
  describe(`the wait queue on ${layout.name}`, () => {
    let topology: Topology;
    let lockers: Lockers;

    before(async () => {
      topology = await layout.get();
      lockers = new Lockers(() => topology.connect());
    });

    afterEach(() => lockers.close());

    it('grants the lock to processes in order of arrival', async () => {
      const name = newName();
      const first = await lockers.create().acquire(name);
      const order: number[] = [];
      const fences = [first.fence];
      const sections: Promise<void>[] = [];
      for (let arrival = 1; arrival <= 5; arrival += 1) {
        const section = lockers.create().using(name, ({fence}) => {
          order.push(arrival);
          fences.push(fence);
        });
        sections.push(section);
        await lockers.haveQueued(name, arrival);
      }

      await first.release();
      await Promise.all(sections);

      expect(order).to.deep.equal([1, 2, 3, 4, 5]);
      expect(fences).to.satisfy(isGrowing);
    });

    for (const [signal, mostMs] of [
      // A single server knows at once that nobody is subscribed any more.
      ['SIGKILL', layout === oneNode ? 200 : SOON_MS],
      ['SIGSTOP', SOON_MS],
    ] as const) {
      it(`skips a waiter whose process got ${signal}`, async () => {
        const name = newName();
        const lock = await lockers.create().acquire(name);
        using contender = new Contender({place: topology.place, name});
        await contender.waits();
        await lockers.haveQueued(name, 1);
        const next = lockers.create().acquire(name);
        await lockers.haveQueued(name, 2);
        // Until the server knows that both are subscribed.
        const queue = at(topology.connect(), 0);
        if (layout === oneNode) {
          await until(async () => !(await queue.hvals(queueKeyOf(name))).join('').includes('?'));
        }

        await contender.kill(signal);
        // A waiter that has requested the lock in the last 300 ms would be granted it.
        await pass(310);
        const tookMs = await inMs(async () => {
          await lock.release();
          await next;
        });

        expect(tookMs).to.be.below(mostMs);
      });
    }

    it('recovers when its key is deleted', async () => {
      const name = newName();
      const lock = await lockers.create().acquire(name);
      const sections = [1, 2].map(() => lockers.create().using(name, () => 'done'));
      await lockers.haveQueued(name, 2);

      await at(topology.connect(), 0).del(queueKeyOf(name));
      const tookMs = await inMs(async () => {
        await lock.release();
        expect(await Promise.all(sections)).to.deep.equal(['done', 'done']);
      });

      expect(tookMs).to.be.below(SOON_MS);
    });

    it('leaves no keys behind but the counter', async () => {
      const name = newName();
      const fences: number[] = [];

      await Promise.all(
        [1, 2, 3].map(async () => {
          const locker = lockers.create();
          for (let turn = 0; turn < 10; turn += 1) {
            await locker.using(name, ({fence}) => fences.push(fence));
          }
        }),
      );

      expect(fences).to.have.lengthOf(30).and.to.satisfy(isGrowing);
      await until(async () => {
        const keys = await Promise.all(topology.direct.map((redis) => redis.keys(`*${name}*`)));
        return String(keys.flat()) === `{${keyOf(name)}}:fence`;
      });
    });
  });
}

describe('a process that waits for a lock', () => {
  let nodes: Nodes;
  let redis: Redis;
  let lockers: Lockers;

  before(async () => {
    nodes = await Nodes.start(1);
    redis = nodes.redis(0);
    lockers = new Lockers(() => nodes.connect());
  });

  after(() => nodes.stop());

  afterEach(async () => {
    nodes.heal();
    await lockers.close();
  });

  it('is notified of the release at once', async () => {
    const [one, other] = [lockers.create(), lockers.create()];
    const delays: number[] = [];
    for (let round = 0; round < 5; round += 1) {
      const name = newName();
      const lock = await one.acquire(name);
      const waiting = other.acquire(name);
      await lockers.haveQueued(name, 1);
      await lock.release();
      delays.push(await inMs(() => waiting));
    }

    // Without notifications it would be 150 ms on average.
    expect(delays.toSorted((a, b) => a - b)[2]).to.be.below(50);
  });

  it('gets the lock after 16 holders of another process at the latest', async () => {
    const name = newName();
    const busy = lockers.create();
    const lock = await busy.acquire(name);
    let sections = 0;
    const all = Array.from({length: 100}, () => busy.using(name, () => (sections += 1)));
    const waiting = lockers.create().using(name, () => sections);
    await lockers.haveQueued(name, 1);

    await lock.release();

    expect(await waiting).to.be.below(16);
    await Promise.all(all);
  });

  it('gets the lock within its next refresh when the notification is lost', async () => {
    const name = newName();
    const deaf = lockers.create(deafClient(redis, at(nodes.connect(), 0)));
    const lock = await lockers.create().acquire(name);
    const waiting = deaf.acquire(name);
    await lockers.haveQueued(name, 1);

    const tookMs = await inMs(async () => {
      await lock.release();
      await waiting;
    });

    expect(tookMs).to.be.below(500);
  });

  it('does not become a second holder when its notification comes late', async () => {
    const name = newName();
    const slow = lockers.create(at(nodes.connectThroughProxies(), 0));
    const first = await lockers.create().acquire(name);
    let isSlowHolder = false;
    const waiting = slow.using(name, ({fence}) => {
      isSlowHolder = true;
      return fence;
    });
    await lockers.haveQueued(name, 1);
    const next = lockers.create().acquire(name);
    await lockers.haveQueued(name, 2);

    nodes.proxy(0).hold();
    // Its last request is too old for a grant that it need not confirm.
    await pass(310);
    await first.release();
    const second = await next;
    nodes.heal();
    await pass(300);
    const wereBoth = second.isHeld && isSlowHolder;
    await second.release();

    expect(wereBoth).to.equal(false);
    expect(await waiting).to.be.above(second.fence);
  });

  it('polls when it may not subscribe, and still gets the lock', async () => {
    const name = newName();
    await redis.acl('SETUSER', 'mute', 'on', '>mute', '~*', 'resetchannels', '+@all');
    const [client] = nodes.connect({username: 'mute', password: 'mute'});
    const lock = await lockers.create().acquire(name);
    const waiting = lockers.create(client).acquire(name);
    await lockers.haveQueued(name, 1);

    const tookMs = await inMs(async () => {
      await lock.release();
      await waiting;
    });

    expect(tookMs).to.be.below(500);
  });

  it('leaves the queue when it is aborted, when its time is over, and when its locker is closed', async () => {
    const name = newName();
    const lock = await lockers.create().acquire(name);
    const closed = lockers.create();
    const controller = new AbortController();
    const aborted = rejectionOf(lockers.create().acquire(name, {signal: controller.signal}));
    const late = rejectionOf(lockers.create().acquire(name, {timeoutMs: 300}));
    const refused = rejectionOf(closed.acquire(name));
    await lockers.haveQueued(name, 3);

    controller.abort('enough');
    const reasons = [await aborted, await late];
    await lockers.haveQueued(name, 1);
    await closed.close();
    await lockers.haveQueued(name, 0);

    expect(reasons[0]).to.equal('enough');
    expect(reasons[1]).to.be.an.instanceOf(LockTimeoutError);
    expect(await refused).to.have.property('code', 'ERR_LOCKER_CLOSED');
    expect(await lock.release()).to.equal(true);
  });

  it('passes the lock on when it is aborted in the moment of the grant', async () => {
    const [holder, gone, next] = [lockers.create(), lockers.create(), lockers.create()];
    for (let round = 0; round < 15; round += 1) {
      const name = newName();
      const lock = await holder.acquire(name);
      const controller = new AbortController();
      const aborted = rejectionOf(gone.using(name, {signal: controller.signal}, () => {}));
      await lockers.haveQueued(name, 1);
      const waiting = next.using(name, () => 'done');
      await lockers.haveQueued(name, 2);

      const released = lock.release();
      for (let turn = 0; turn < round; turn += 1) await new Promise(setImmediate);
      controller.abort('enough');

      const tookMs = await inMs(async () => expect(await waiting).to.equal('done'));
      expect(tookMs).to.be.below(SOON_MS);
      expect(await aborted).to.be.oneOf(['enough', undefined]);
      await released;
    }
  });

  it('is not overtaken by tryAcquire', async () => {
    const name = newName();
    const [holder, waiter, other] = [lockers.create(), lockers.create(), lockers.create()];
    const lock = await holder.acquire(name);
    const waiting = waiter.acquire(name);
    await lockers.haveQueued(name, 1);

    const released = lock.release();
    const attempt = await other.tryAcquire(name);
    await released;

    expect(attempt).to.equal(undefined);
    expect(await (await waiting).release()).to.equal(true);
  });

  it('gets a lock of another library soon after that has expired or was deleted', async () => {
    const name = newName();
    const locker = lockers.create();
    await redis.set(keyOf(name), 'theirs', 'PX', 300);
    const expiredMs = await inMs(() => locker.using(name, () => {}));
    await redis.set(keyOf(name), 'theirs');
    const waiting = locker.using(name, () => {});
    await lockers.haveQueued(name, 1);

    await redis.del(keyOf(name));
    const deletedMs = await inMs(() => waiting);

    expect(expiredMs).to.be.within(250, 300 + SOON_MS);
    expect(deletedMs).to.be.below(SOON_MS);
  });
});
