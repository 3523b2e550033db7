import {expect} from 'chai';
import {Locker, LockTimeoutError, type Lock, type LockEvents} from 'holdfast';

import {Deferred} from '../support/deferred.js';
import {MemoryNodes} from '../support/memory-nodes.js';
import {newName} from '../support/names.js';
import {cluster, oneNode} from '../support/topologies.js';
import {rejectionOf} from '../support/rejection.js';
import {until} from '../support/until.js';

const secondRun = (): never => expect.fail('a second run');

for (const layout of [oneNode, cluster]) {
  describe(`once, on ${layout.name}`, () => {
    let one: Locker;
    let other: Locker;

    before(async () => {
      const topology = await layout.get();
      one = new Locker(topology.connect());
      other = new Locker(topology.connect());
    });

    after(() => Promise.all([one.close(), other.close()]));

    /** Resolves when so many processes wait for the lock. */
    const haveWaiters = (name: string, count: number): Promise<void> =>
      until(async () => (await one.inspect(name)).waiters === count);

    /** Begins a run that is done when its promise is settled. */
    async function begin<T>(
      name: string,
      keepMs = 0,
    ): Promise<{work: Deferred<T>; result: Promise<T>; lock: Lock}> {
      const [work, started] = [new Deferred<T>(), new Deferred<Lock>()];
      const run = (lock: Lock): Promise<T> => {
        started.resolve(lock);
        return work.promise;
      };
      const result = one.once(name, run, {keepMs});
      return {work, result, lock: await started.promise};
    }

    it('gives its result to all who call while its work runs', async () => {
      const name = newName();
      const run = await begin<object>(name);
      const calls = [one, one, other, other].map((locker) => locker.once(name, secondRun));
      await haveWaiters(name, 1);

      run.work.resolve({token: 'a', at: new Date(0)});

      const expected = {token: 'a', at: '1970-01-01T00:00:00.000Z'};
      for (const call of [run.result, ...calls]) expect(await call).to.deep.equal(expected);
    });

    it('notifies those who wait of its result, so that they need not acquire the lock', async () => {
      const name = newName();
      const run = await begin<string>(name);
      const acquired: unknown[] = [];
      const failed: unknown[] = [];
      const forget = [
        other.on('acquired', (event) => acquired.push(event)),
        other.on('failed', (event) => failed.push(event)),
      ];
      const waiting = other.once(name, secondRun);
      await haveWaiters(name, 1);

      run.work.resolve('first');

      expect([await run.result, await waiting]).to.deep.equal(['first', 'first']);
      expect(acquired).to.deep.equal([]);
      expect(failed).to.deep.equal([]);
      for (const each of forget) each();
    });

    it('runs its work again for those who call later', async () => {
      const name = newName();
      let runs = 0;
      const work = (): number => (runs += 1);

      const results = [await one.once(name, work), await other.once(name, work)];

      expect(results).to.deep.equal([1, 2]);
    });

    it('gives its result to later callers while it is kept', async () => {
      const name = newName();
      let runs = 0;
      const call = (locker: Locker): Promise<number> =>
        locker.once(name, () => (runs += 1), {keepMs: 60_000});

      const results = [await call(one), await call(one), await call(other)];

      expect(results).to.deep.equal([1, 1, 1]);
    });

    it('runs its work again when `keepMs` is over', async () => {
      const name = newName();

      await one.once(name, () => 'first', {keepMs: 20});

      await until(async () => (await other.once(name, () => 'second')) === 'second');
    });

    it('shares and keeps `undefined`', async () => {
      const name = newName();
      let runs = 0;
      const work = (): void => void (runs += 1);

      await one.once(name, work, {keepMs: 9000});

      expect(await other.once(name, work, {keepMs: 9000})).to.equal(undefined);
      expect(runs).to.equal(1);
    });

    it('holds the lock on its name while its work runs', async () => {
      const name = newName();

      const [token, info] = await one.once(
        name,
        async (lock) => [lock.token, await other.inspect(name)] as const,
        {label: 'refresh'},
      );

      expect(info).to.have.property('token', token);
      expect(info.holder?.label).to.equal('refresh');
      expect((await other.inspect(name)).token).to.equal(undefined);
    });

    it('throws the error of its work to the callers of its process, and the next process runs its own', async () => {
      const name = newName();
      const mistake = new Error('of the work');
      const run = await begin(name);
      const same = rejectionOf(one.once(name, secondRun));
      const next = other.once(name, () => 'second');
      await haveWaiters(name, 1);

      run.work.reject(mistake);

      expect(await rejectionOf(run.result)).to.equal(mistake);
      expect(await same).to.equal(mistake);
      expect(await next).to.equal('second');
    });

    it('returns the result of a later run when its lock was lost, and keeps that one', async () => {
      const name = newName();
      const late = await begin<string>(name, 9000);
      await other.forceRelease(name);
      await until(() => !late.lock.isHeld);
      await other.once(name, () => 'newer', {keepMs: 9000});

      late.work.resolve('older');

      expect(await late.result).to.equal('newer');
      expect(await other.once(name, () => 'third')).to.equal('newer');
    });

    it('gives no result to others that was forgotten while its work ran, in any process', async () => {
      const name = newName();
      const run = await begin<string>(name);
      await other.forget(name);
      const later = [one, other].map((locker) => locker.once(name, () => 'new'));
      await haveWaiters(name, 1);

      run.work.resolve('old');

      expect(await run.result).to.equal('old');
      expect(await Promise.all(later)).to.deep.equal(['new', 'new']);
    });

    it('runs again after `forget`, also when a run had begun before', async () => {
      const name = newName();
      await one.once(name, () => 'first', {keepMs: 9000});
      await other.forget(name);
      const run = await begin<string>(name, 9000);
      await one.forget(name);
      const next = one.once(name, () => 'third', {keepMs: 9000});

      run.work.resolve('second');

      expect(await run.result).to.equal('second');
      expect(await next).to.equal('third');
      expect(await other.once(name, () => 'fourth')).to.equal('third');
    });
  });
}

describe('once, with time limits,', () => {
  const nodes = new MemoryNodes();
  let one: Locker;
  let other: Locker;

  beforeEach(() => {
    one = nodes.start({}, nodes.all.slice(0, 1)).locker;
    other = nodes.start({}, nodes.all.slice(0, 1)).locker;
  });

  /** Begins a run of five seconds in the first process. */
  async function begin(options?: {timeoutMs: number}): Promise<{result: Promise<string>}> {
    const result = one.once('a', () => nodes.clock.sleep(5000).then(() => 'done'), options);
    await nodes.clock.advance(50);
    return {result};
  }

  async function waiters(): Promise<number> {
    await nodes.clock.advance(10);
    return (await nodes.clock.until(one.inspect('a'))).waiters;
  }

  it('gives its result to later callers for `keepMs`', async () => {
    let runs = 0;
    const call = (locker: Locker): Promise<number> =>
      nodes.clock.until(locker.once('a', () => (runs += 1), {keepMs: 500}));
    await call(one);

    await nodes.clock.advance(480);
    expect([await call(one), await call(other)]).to.deep.equal([1, 1]);
    await nodes.clock.advance(20);
    expect(await call(other)).to.equal(2);
  });

  it('lets each caller wait for its own `timeoutMs` and `signal`, and no longer in Redis than one of them', async () => {
    const stop = new AbortController();
    const run = await begin();
    const brief = [one, other].map((locker) =>
      rejectionOf(locker.once('a', secondRun, {timeoutMs: 250})),
    );
    const stopped = rejectionOf(other.once('a', secondRun, {signal: stop.signal}));

    const [same, another] = await nodes.clock.until(Promise.all(brief));
    expect(same).to.be.an.instanceOf(LockTimeoutError).with.property('holder', 'this process');
    expect(another).to.be.an.instanceOf(LockTimeoutError).with.property('resources');
    expect(await waiters()).to.equal(1);
    stop.abort(new Error('enough'));

    expect(await nodes.clock.until(stopped)).to.equal(stop.signal.reason);
    expect(await waiters()).to.equal(0);
    expect(await nodes.clock.until(run.result)).to.equal('done');
  });

  it('publishes one `failed` event for each caller that waits in vain, and none for an error of its work', async () => {
    const events: LockEvents['failed'][] = [];
    other.on('failed', (event) => events.push(event));
    const run = await begin();
    const options = {label: 'late', timeoutMs: 100};

    const calls = [1, 2].map(() => rejectionOf(other.once('a', secondRun, options)));
    const errors = await nodes.clock.until(Promise.all(calls));
    await nodes.clock.until(run.result);
    await nodes.clock.until(
      rejectionOf(other.once('a', () => Promise.reject(new Error('of the work')))),
    );

    for (const error of errors) {
      expect(error).to.be.an.instanceOf(LockTimeoutError).with.property('timeoutMs', 100);
      expect(String(error)).to.include(`process ${process.pid}`);
    }
    expect(events.map(({error}) => error)).to.have.members(errors);
    for (const event of events) {
      expect(event).to.deep.include({resources: ['a'], mode: 'exclusive', label: 'late'});
      expect(event.waitedMs).to.be.at.least(100);
    }
  });

  it('does not stop its work after `timeoutMs`', async () => {
    const run = await begin({timeoutMs: 1000});
    const waiting = other.once('a', secondRun);

    const results = await nodes.clock.until(Promise.all([run.result, waiting]));

    expect(results).to.deep.equal(['done', 'done']);
  });
});
