import {expect} from 'chai';
import {Locker, LockerClosedError, QuorumError} from 'holdfast';
import {setTimeout as pass} from 'node:timers/promises';

import {block} from '../support/block.js';
import {listenersOf} from '../support/listeners.js';
import {rejectionOf} from '../support/rejection.js';
import {until} from '../support/until.js';
import {newName} from '../support/names.js';
import {keyOf, Nodes} from '../support/nodes.js';

// On a busy machine, a healthy node can need several hundred milliseconds.
const tolerant = {ttlMs: 10_000, nodeTimeoutMs: 800};

describe('tryAcquire', () => {
  let nodes: Nodes;
  let one: Locker;
  let other: Locker;

  before(async () => {
    nodes = await Nodes.start(3);
    one = new Locker(nodes.connectThroughProxies(), tolerant);
    other = new Locker(nodes.connect(), tolerant);
    // On a busy machine, connecting can take longer than `nodeTimeoutMs`, and `tryAcquire` asks once.
    await Promise.all([one, other].map((locker) => locker.using(newName('warm-up'), () => {})));
  });

  after(async () => {
    await Promise.all([one.close(), other.close()]);
    await nodes.stop();
  });

  afterEach(() => nodes.heal());

  it('returns the lock when it is free, and undefined when it is held, here or elsewhere', async () => {
    const name = newName();

    const lock = await one.tryAcquire(name);
    const wasHeld = lock?.isHeld;
    const busy = [await one.tryAcquire(name), await other.tryAcquire(name)];
    await lock?.release();
    const next = await other.tryAcquire(name);

    expect(wasHeld).to.equal(true);
    expect(busy).to.deep.equal([undefined, undefined]);
    expect(await next?.release()).to.equal(true);
  });

  it('leaves no listener on its signal, wherever the lock is held', async () => {
    const {signal} = new AbortController();
    const name = newName();
    const lock = await one.acquire(name);

    for (const locker of [one, other]) {
      expect(await locker.tryAcquire(name, {signal})).to.equal(undefined);
    }

    expect(listenersOf(signal)).to.equal(0);
    await lock.release();
  });

  it('returns a lock that its process has lost while the event loop was blocked', async () => {
    // The `nodeTimeoutMs` of the shared lockers allows no TTL as short as this one.
    await using locker = new Locker(nodes.connectThroughProxies());
    await locker.using(newName('warm-up'), () => {});
    const name = newName();
    await locker.acquire(name, {ttlMs: 1000});
    block(1200);

    expect((await locker.tryAcquire(name))?.isHeld).to.equal(true);
  });

  it('allows more time while connections are being made', async () => {
    for (const proxy of nodes.proxies) proxy.hold();
    await using young = new Locker(nodes.connectThroughProxies(), {ttlMs: 8000});
    const attempt = young.tryAcquire(newName());
    // Later a node may be silent for 400 ms.
    await pass(600);
    nodes.heal();

    expect((await attempt)?.isHeld).to.equal(true);
  });

  it('returns undefined when others hold a majority, though one node is down', async () => {
    const name = newName();
    await Promise.all([0, 1].map((index) => nodes.redis(index).set(keyOf(name), 'x', 'PX', 5000)));
    nodes.proxy(2).hold();

    expect(await one.tryAcquire(name)).to.equal(undefined);
  });

  it('rejects when the nodes that reply cannot say whether the lock is held', async () => {
    const name = newName();
    await nodes.redis(0).set(keyOf(name), 'x', 'PX', 5000);
    nodes.proxy(2).hold();

    const error = await rejectionOf(one.tryAcquire(name));

    expect(error).to.be.an.instanceOf(QuorumError);
    expect((error as QuorumError).nodeErrors.map(({node}) => node)).to.deep.equal([2]);
  });

  it('rejects when fewer nodes reply than the quorum option demands', async () => {
    await using all = new Locker(nodes.connectThroughProxies(), {...tolerant, quorum: 3});
    await all.using(newName('warm-up'), () => {});
    const name = newName();
    const lock = await all.tryAcquire(name);
    const isReleased = await lock?.release();

    nodes.proxy(1).hold();

    expect(isReleased).to.equal(true);
    expect(await rejectionOf(all.tryAcquire(name))).to.be.an.instanceOf(QuorumError);
  });

  it('stops waiting for a silent Redis when its signal aborts, and releases what is granted later', async () => {
    const name = newName();
    await using patient = new Locker(nodes.connectThroughProxies());
    await (await patient.acquire(name)).release();
    const stop = new AbortController();
    for (const proxy of nodes.proxies) proxy.hold();
    const attempt = patient.tryAcquire(name, {signal: stop.signal});
    // Requests are sent at the end of a turn.
    await pass(0);

    stop.abort();

    expect(await rejectionOf(attempt)).to.equal(stop.signal.reason);
    const fences = await nodes.get(`{${keyOf(name)}}:fence`);
    nodes.heal();
    await until(async () => {
      const later = await nodes.get(`{${keyOf(name)}}:fence`);
      return later.every((fence, node) => fence !== fences[node]);
    });
    await until(async () => (await nodes.count(keyOf(name))) === 0);
  });

  it('stops waiting for a silent Redis when its locker is closed', async () => {
    await using patient = new Locker(nodes.connectThroughProxies());
    await (await patient.acquire(newName())).release();
    for (const proxy of nodes.proxies) proxy.hold();
    const attempt = patient.tryAcquire(newName());
    const closing = patient.close();

    expect(await rejectionOf(attempt)).to.be.an.instanceOf(LockerClosedError);
    nodes.heal();
    await closing;
  });

  it('returns the lock to exactly one of several that try at the same time', async () => {
    for (let round = 0; round < 10; round += 1) {
      const name = newName();

      const locks = await Promise.all(
        [one, other, one, other].map((each) => each.tryAcquire(name)),
      );

      const acquired = locks.filter((lock) => lock !== undefined);
      expect(acquired).to.have.lengthOf(1);
      expect(await acquired[0]?.release()).to.equal(true);
    }
  });
});
