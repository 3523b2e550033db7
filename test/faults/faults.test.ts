import {acquire} from '#internal/redis/scripts.generated.js';
import {expect} from 'chai';
import {Locker, LockLostError, NodeError, QuorumError} from 'holdfast';
import {setTimeout as pass} from 'node:timers/promises';

import {rejectionOf} from '../support/rejection.js';
import {until} from '../support/until.js';
import {inMs} from '../support/in-ms.js';
import {newName} from '../support/names.js';
import {at, keyOf, type Nodes} from '../support/nodes.js';
import {callsOf} from '../support/stats.js';
import {troubledNodes} from '../support/troubled-nodes.js';

/** The indexes of the nodes that an error names. */
const failedIn = (error: unknown): number[] => {
  if (!(error instanceof QuorumError)) throw new Error('Expected a QuorumError', {cause: error});
  for (const each of error.nodeErrors) expect(each).to.be.an.instanceOf(NodeError);
  expect(error.cause).to.equal(error.nodeErrors[0]);
  return error.nodeErrors.map(({node}) => node);
};

// A test that waited for this timeout once would be seen to.
const patient = {ttlMs: 60_000, nodeTimeoutMs: 8000};
const quick = {ttlMs: 2000, nodeTimeoutMs: 200};
// For tests of which nodes an error names. On a busy machine, a healthy node can need 200 ms too.
const tolerant = {ttlMs: 10_000, nodeTimeoutMs: 800};

describe('a locker on three nodes', () => {
  let nodes: Nodes;
  let locker: Locker;

  troubledNodes(3, quick, (...ready) => {
    [nodes, locker] = ready;
  });

  beforeEach(() => locker.using(newName('warm-up'), () => {}));

  /** Makes a node refuse connections, and ends those that it has. */
  const disconnect = (...indexes: readonly number[]): void => {
    for (const index of indexes) {
      nodes.proxy(index).refuse();
      nodes.proxy(index).cut();
    }
  };

  const reconnect = (): Promise<unknown> =>
    Promise.all(nodes.proxies.map((proxy) => proxy.accept()));

  const failures: Readonly<Record<string, () => Promise<void> | void>> = {
    hangs: () => nodes.server(1).pause(),
    'is slow': () => nodes.proxy(1).delay(6000, 'toClient'),
    'refuses connections': () => disconnect(1),
  };

  for (const [what, fail] of Object.entries(failures)) {
    it(`does not wait for a node that ${what}`, async () => {
      const clients = nodes.connectThroughProxies();
      await using one = new Locker(clients, patient);
      const other = new Locker(clients, patient);
      const name = newName();
      await fail();

      const tookMs = await inMs(async () => {
        const lock = await one.acquire(name);
        expect(await other.tryAcquire(name)).to.equal(undefined);
        await lock.extend();
        expect(await lock.release()).to.equal(true);
      });
      await reconnect();
      nodes.heal();

      expect(tookMs).to.be.below(3000);
    });
  }

  for (const [what, fail] of [
    ['hang', (index: number) => nodes.server(index).pause()],
    ['refuse connections', async (index: number) => disconnect(index)],
  ] as const) {
    it(`reports in time that two nodes ${what}, and leaves no key`, async () => {
      await using one = new Locker(nodes.connectThroughProxies(), tolerant);
      await one.using(newName('warm-up'), () => {});
      const [name, timeoutMs] = [newName(), 2000];
      await Promise.all([0, 2].map((index) => fail(index)));

      let errors: readonly unknown[] = [];
      const tookMs = await inMs(async () => {
        errors = await Promise.all([
          rejectionOf(one.tryAcquire(name)),
          rejectionOf(one.acquire(newName(), {timeoutMs})),
        ]);
      });
      await until(async () => (await nodes.redis(1).exists(keyOf(name))) === 0, 1000);
      await reconnect();
      await Promise.all(nodes.servers.map((server) => server.resume()));

      for (const error of errors) expect(failedIn(error)).to.have.members([0, 2]);
      expect(tookMs).to.be.below(timeoutMs + 500);
      await until(async () => (await nodes.count(keyOf(name))) === 0, 3000);
    });
  }

  it('acquires the lock as soon as there is a quorum again', async () => {
    await nodes.server(0).pause();
    await nodes.server(1).pause();
    const acquiring = locker.acquire(newName(), {timeoutMs: 30_000});
    const failure = rejectionOf(acquiring);
    await pass(300);

    await nodes.server(0).resume();
    await nodes.server(1).resume();

    expect(await failure).to.equal(undefined);
    expect(await (await acquiring).release()).to.equal(true);
  });

  it('keeps a lock while one node hangs', async () => {
    const lock = await locker.acquire(newName(), {ttlMs: 700});
    await nodes.server(1).pause();

    await pass(1500);

    expect(lock.isHeld).to.equal(true);
    expect(await lock.release()).to.equal(true);
  });

  it('keeps a lock while all nodes restart empty, one after the other', async () => {
    const name = newName();
    // On a busy machine this process can stall for a second, which would cost a shorter lock.
    const lock = await locker.acquire(name, {ttlMs: 3000});
    for (const index of [0, 1, 2]) {
      await nodes.haveAll(keyOf(name), lock.token);
      await nodes.server(index).restart();
    }
    await nodes.haveAll(keyOf(name), lock.token);

    expect(lock.isHeld).to.equal(true);
    expect(await lock.release()).to.equal(true);
    await until(async () => (await nodes.count(keyOf(name))) === 0);
  });

  it('reports the loss to a holder that is cut off from two nodes before anybody else can acquire the lock', async () => {
    const name = newName();
    const lock = await locker.acquire(name, {ttlMs: 800});
    await using other = new Locker(nodes.connect(), quick);
    const events: unknown[] = [];
    lock.signal.addEventListener('abort', () => events.push(lock.signal.reason));

    nodes.proxy(0).hold();
    nodes.proxy(1).hold();
    const next = await other.acquire(name);
    events.push('acquired');

    expect(events[0]).to.be.an.instanceOf(LockLostError);
    expect(events[0]).to.have.property('cause').that.is.an.instanceOf(QuorumError);
    expect(events[1]).to.equal('acquired');
    expect(next.fence).to.be.above(lock.fence);
    expect(await lock.release()).to.equal(false);
    expect(await next.release()).to.equal(true);
  });

  it('leaves no rejection unhandled while all nodes are gone', async () => {
    const unhandled: unknown[] = [];
    const listener = (reason: unknown): void => void unhandled.push(reason);
    process.on('unhandledRejection', listener);
    const clients = nodes.connectThroughProxies({maxRetriesPerRequest: 0});
    const options = {ttlMs: 600, nodeTimeoutMs: 50, timeoutMs: 400};
    const [one, other] = [new Locker(clients, options), new Locker(clients, options)];
    const name = newName();
    const lock = await one.acquire(name);
    const {signal} = lock;
    const controller = new AbortController();

    disconnect(0, 1, 2);
    const calls = [
      other.acquire(name),
      other.acquire(name, {signal: controller.signal}),
      other.tryAcquire(newName()),
    ].map(rejectionOf);
    controller.abort('enough');
    await until(() => signal.aborted);
    void lock.release();
    const errors = [...(await Promise.all(calls)), await rejectionOf(lock[Symbol.asyncDispose]())];
    await Promise.all([one.close(), other.close()]);
    await reconnect();
    process.off('unhandledRejection', listener);

    expect(errors.every((error) => error !== undefined)).to.equal(true);
    expect(unhandled).to.deep.equal([]);
  });

  it('releases what a node acquires long after the caller has got an error', async () => {
    await using one = new Locker(nodes.connectThroughProxies(), tolerant);
    await one.using(newName('warm-up'), () => {});
    const name = newName();
    // The request that is held up must not be refused for an unknown script.
    await Promise.all(nodes.direct.map((redis) => redis.script('LOAD', acquire.text)));
    const [before = 0] = await callsOf(nodes.redis(1), 'set');
    for (const index of [1, 2]) nodes.proxy(index).hold('toServer');

    const error = await rejectionOf(one.tryAcquire(name, {ttlMs: 60_000}));
    nodes.heal();
    await until(async () => (await callsOf(nodes.redis(1), 'set'))[0] !== before);

    expect(failedIn(error)).to.have.members([1, 2]);
    await until(async () => (await nodes.count(keyOf(name))) === 0, 3000);
  });
});

describe('a locker on five nodes', () => {
  let nodes: Nodes;
  let locker: Locker;

  troubledNodes(5, tolerant, (...ready) => {
    [nodes, locker] = ready;
  });

  it('works without two of them, and not without a third', async () => {
    await using other = new Locker(nodes.connectThroughProxies(), tolerant);
    await locker.using(newName('warm-up'), () => {});
    await nodes.server(1).pause();
    await nodes.server(3).kill();
    const name = newName();

    const lock = await locker.acquire(name);
    const busy = await other.tryAcquire(name);
    await lock.extend();
    const released = await lock.release();
    const next = await other.acquire(name);
    await next.release();
    nodes.proxy(0).hold();
    const error = await rejectionOf(other.tryAcquire(name));
    await nodes.server(3).restart();

    expect(busy).to.equal(undefined);
    expect(released).to.equal(true);
    expect(next.fence).to.be.above(lock.fence);
    expect(failedIn(error)).to.have.members([0, 1, 3]);
  });
});

describe('a locker on one node', () => {
  let nodes: Nodes;
  let locker: Locker;

  troubledNodes(1, quick, (...ready) => {
    [nodes, locker] = ready;
  });

  beforeEach(() => locker.using(newName('warm-up'), () => {}));

  it('releases what a server acquires after a freeze, long after the caller has got an error', async () => {
    const name = newName();
    await nodes.redis(0).script('LOAD', acquire.text);
    const [before = 0] = await callsOf(nodes.redis(0), 'set');
    await nodes.server(0).pause();

    const error = await rejectionOf(locker.tryAcquire(name, {ttlMs: 60_000}));
    await nodes.server(0).resume();
    await until(async () => (await callsOf(nodes.redis(0), 'set'))[0] !== before);

    expect(failedIn(error)).to.deep.equal([0]);
    await until(async () => (await nodes.count(keyOf(name))) === 0, 3000);
  });

  it('acquires nothing when the server is back, long after the caller has got an error', async () => {
    const name = newName();
    const client = at(nodes.connect(), 0);
    await using one = new Locker(client, quick);
    await client.ping();
    await nodes.server(0).kill();
    await until(() => client.status !== 'ready');

    const error = await rejectionOf(one.tryAcquire(name, {ttlMs: 60_000}));
    await nodes.server(0).restart();
    for (let times = 0; times < 2; times += 1) await client.ping();

    expect(failedIn(error)).to.deep.equal([0]);
    expect(String(error)).to.include('ECONNREFUSED');
    await until(async () => (await nodes.count(keyOf(name))) === 0, 3000);
  });

  it('counts the timeout from the call, also when the first attempt takes half of it', async () => {
    await using one = new Locker(nodes.connectThroughProxies(), {nodeTimeoutMs: 300});
    await one.using(newName('warm-up'), () => {});
    nodes.proxy(0).hold();

    let error: unknown;
    const tookMs = await inMs(async () => {
      error = await rejectionOf(one.acquire(newName(), {timeoutMs: 600}));
    });

    expect(failedIn(error)).to.deep.equal([0]);
    expect(tookMs).to.be.within(550, 900);
  });

  it('repeats a release until the server is back', async () => {
    const name = newName();
    const clients = nodes.connectThroughProxies({enableOfflineQueue: false});
    await until(() => clients.every(({status}) => status === 'ready'));
    await using one = new Locker(clients, {ttlMs: 1000, nodeTimeoutMs: 50});
    const lock = await one.acquire(name, {keepAlive: false});
    await lock.extend(60_000);
    nodes.proxy(0).refuse();
    nodes.proxy(0).cut();
    await until(() => clients.every(({status}) => status !== 'ready'));

    const released = await lock.release();
    await pass(500);
    const during = await nodes.count(keyOf(name));
    await nodes.proxy(0).accept();

    expect([released, during]).to.deep.equal([false, 1]);
    await until(async () => (await nodes.count(keyOf(name))) === 0, 3000);
  });

  it('releases a lock whose acquisition was not confirmed before the connection broke', async () => {
    const name = newName();
    const clients = nodes.connectThroughProxies({maxRetriesPerRequest: 0});
    let closed = 0;
    for (const client of clients) client.on('close', () => (closed += 1));
    await using one = new Locker(clients, quick);
    await one.using(newName('warm-up'), () => {});
    nodes.proxy(0).drop('toClient');
    const trying = rejectionOf(one.tryAcquire(name, {ttlMs: 60_000}));
    await until(async () => (await nodes.count(keyOf(name))) === 1);

    nodes.proxy(0).refuse();
    nodes.proxy(0).cut();
    const error = await trying;
    // Each connection that fails takes with it what the client wanted to send.
    await until(() => closed >= 3);
    nodes.heal();
    await nodes.proxy(0).accept();

    expect(failedIn(error)).to.deep.equal([0]);
    await until(async () => (await nodes.count(keyOf(name))) === 0);
  });

  it('acquires the lock when the reply was lost with the connection and the client sends the command again', async () => {
    const name = newName();
    await using one = new Locker(nodes.connectThroughProxies(), patient);
    await one.using(newName('warm-up'), () => {});
    nodes.proxy(0).drop('toClient');
    const acquiring = one.acquire(name);
    await until(async () => (await nodes.count(keyOf(name))) === 1);

    nodes.heal();
    nodes.proxy(0).cut();
    const lock = await acquiring;

    expect(await nodes.get(keyOf(name))).to.deep.equal([lock.token]);
    expect(await lock.release()).to.equal(true);
  });

  it('does not return a lock whose validity was over before the reply came', async () => {
    const name = newName();
    let aheadMs = 0;
    const clocks = {
      monotonic: () => performance.now() + aheadMs,
      wall: () => Date.now() + aheadMs,
    };
    await using one = new Locker(nodes.connect(), {...quick, clocks});

    const trying = rejectionOf(one.tryAcquire(name));
    // The deadline of the call is over too, so that no second attempt follows.
    aheadMs = 20_000;

    expect(await trying).to.be.an.instanceOf(QuorumError);
    await until(async () => (await nodes.count(keyOf(name))) === 0, 1000);
  });

  it('counts the validity from before the request was sent, not from the reply', async () => {
    await using one = new Locker(nodes.connectThroughProxies(), {ttlMs: 4000, nodeTimeoutMs: 1200});
    await one.using(newName('warm-up'), () => {});
    nodes.proxy(0).delay(300, 'toClient');

    const lock = await one.acquire(newName(), {keepAlive: false});
    const {remainingMs} = lock;
    nodes.heal();

    // 4000 less 42 for drift, 200 for the margin and 300 for the reply.
    expect(remainingMs).to.be.within(1, 4000 - 42 - 200 - 295);
  });

  it('loses a lock when the server restarts empty, and keeps it when the server restarts with its data', async () => {
    const lost = await locker.acquire(newName(), {ttlMs: 900});
    await nodes.server(0).restart();
    await until(() => lost.signal.aborted);
    const kept = await locker.acquire(newName(), {ttlMs: 5000});

    await nodes.server(0).restart({keepData: true});
    await until(async () => (await rejectionOf(kept.extend())) === undefined, 4000);

    expect(await lost.release()).to.equal(false);
    expect(await kept.release()).to.equal(true);
  });
});
