import {expect} from 'chai';
import {Locker, type Lock} from 'holdfast';
import {LeaderElection} from 'holdfast/election';

import {MemoryNodes, type Process} from '../support/memory-nodes.js';
import {newName} from '../support/names.js';
import {rejectionOf} from '../support/rejection.js';
import {oneNode} from '../support/topologies.js';
import {nextWarning} from '../support/warning.js';

const semaphoreOf = ({locker}: Process) => locker.semaphore('s', {permits: 1});

describe('a locker that closes without waitMs', () => {
  const nodes = new MemoryNodes();
  let owner: Process;
  let other: Process;

  beforeEach(() => {
    owner = nodes.start({}, nodes.all.slice(0, 1));
    other = nodes.start({}, nodes.all.slice(0, 1));
  });

  const isHeld = async (name = 'a'): Promise<boolean> =>
    (await other.run((locker) => locker.inspect(name))).isHeld;

  /** Closes the locker, and resolves to how many milliseconds that took. */
  async function close(options = {}): Promise<number> {
    const start = nodes.clock.monotonic();
    await owner.machine.run(() => owner.locker.close(options));
    return nodes.clock.monotonic() - start;
  }

  /** Starts a block that holds `a` for some time. Resolves when the block has begun. */
  async function beginBlock(ms: number): Promise<{lock: Lock; ended: Promise<unknown>}> {
    let held!: Lock;
    const block = owner.machine.run(async () => {
      await using lock = await owner.locker.acquire('a');
      held = lock;
      await owner.machine.sleep(ms);
    });
    const ended = block.catch((error: unknown) => error);
    await nodes.clock.advance(10);
    return {lock: held, ended};
  }

  /** Starts a leader that ignores its signal for 14 s, and then takes another lock. */
  async function lead(options: object): Promise<{isDone: boolean}> {
    const job = {isDone: false};
    const election = new LeaderElection(owner.locker, 'a', {...options, onError() {}});
    void owner.machine.run(() =>
      election.run(async () => {
        await owner.machine.sleep(14_000);
        await owner.locker.using('report', () => {});
        job.isDone = true;
      }),
    );
    await nodes.clock.advance(10);
    return job;
  }

  /** Closes the locker, and expects that its leader keeps the lock beyond the default limit. */
  async function expectLeadsUntilDone(options: object, closeOptions: object): Promise<void> {
    const job = await lead(options);

    const closing = close(closeOptions);
    await nodes.clock.advance(13_000);

    expect(await isHeld()).to.equal(true);
    await nodes.clock.until(closing);
    expect(job.isDone).to.equal(true);
  }

  it('tells an `await using` block to stop, and renews its lock until the block ends', async () => {
    const {lock, ended} = await beginBlock(5000);
    const events: string[] = [];
    for (const name of ['released', 'lost'] as const)
      owner.locker.on(name, () => events.push(name));

    const closing = close();
    await nodes.clock.advance(1);
    expect(lock.signal.reason).to.include({code: 'ERR_LOCK_LOST'});
    expect(lock.isHeld).to.equal(false);
    await nodes.clock.advance(4900);
    expect([await isHeld(), events]).to.deep.equal([true, []]);

    expect(await nodes.clock.until(closing)).to.be.within(4900, 5100);
    expect(await ended).to.equal(lock.signal.reason);
    expect([await isHeld(), events]).to.deep.equal([false, ['released']]);
  });

  it('keeps the permit of such a block too', async () => {
    const block = owner.machine.run(async () => {
      await using _ = await semaphoreOf(owner).acquire();
      await owner.machine.sleep(3000);
    });
    const ended = rejectionOf(block);
    await nodes.clock.advance(10);

    const closing = close();
    await nodes.clock.advance(2500);

    expect(await other.run(() => semaphoreOf(other).tryAcquire())).to.equal(undefined);
    await nodes.clock.until(Promise.all([closing, ended]));
    expect(await other.run(() => semaphoreOf(other).tryAcquire())).to.not.equal(undefined);
  });

  it('releases the lock of a block that hangs after 10 s', async () => {
    await beginBlock(60_000);

    expect(await nodes.clock.until(close())).to.be.within(10_000, 10_100);
    expect(await isHeld()).to.equal(false);
  });

  it('releases a lock without a block at once, while it waits for a block', async () => {
    await owner.run((locker) => locker.acquire('b'));
    await beginBlock(5000);

    const closing = close();
    await nodes.clock.advance(10);

    expect([await isHeld('a'), await isHeld('b')]).to.deep.equal([true, false]);
    await nodes.clock.until(closing);
  });

  it('waits 10 s for a block that closes it, and then warns of that block', async () => {
    await beginBlock(3000);
    const warning = nextWarning();
    let closedAfterMs = 0;

    const error = await owner.run((locker) =>
      rejectionOf(
        (async () => {
          await using _ = await locker.acquire('b');
          await owner.machine.sleep(1);
          closedAfterMs = await close();
        })(),
      ),
    );

    expect(closedAfterMs).to.be.within(10_000, 10_100);
    expect(error).to.include({code: 'ERR_LOCK_LOST'});
    expect(await warning)
      .to.include({code: 'HOLDFAST_CLOSE'})
      .and.have.property('message')
      .that.matches(/lock on "b" .*release the lock before you close its locker/);
  });

  it('keeps the lock of a block when the code that has started the block closes it', async () => {
    const handle = async (lock: Lock): Promise<void> => {
      await using _ = lock;
      await owner.machine.sleep(3000);
    };
    const dispatching = owner.machine.run(async () => {
      const handled = rejectionOf(handle(await owner.locker.acquire('a')));
      await owner.locker.close();
      return handled;
    });

    await nodes.clock.advance(2500);

    expect(await isHeld()).to.equal(true);
    expect(await nodes.clock.until(dispatching)).to.include({code: 'ERR_LOCK_LOST'});
    expect(await isHeld()).to.equal(false);
  });

  describe('with a leader at work', () => {
    it('waits for a resignGraceMs that was set, and ends the other work after 10 s', async () => {
      const job = await lead({resignGraceMs: 30_000});
      void owner.machine.run(() => owner.locker.using('b', () => new Promise(() => {})));
      await nodes.clock.advance(10);

      const closing = close();
      await nodes.clock.advance(11_000);

      expect([await isHeld('a'), await isHeld('b')]).to.deep.equal([true, false]);
      expect(await nodes.clock.until(closing)).to.be.within(13_900, 14_100);
      expect(job.isDone).to.equal(true);
    });

    it('keeps the leadership until the work ends, if waitMs is endless', () =>
      expectLeadsUntilDone({}, {waitMs: Infinity}));

    it('keeps the leadership until the work ends, if resignGraceMs is too long for a timer', () =>
      expectLeadsUntilDone({resignGraceMs: 2 ** 31}, {}));

    const limits = [
      ['when resignGraceMs is over', {resignGraceMs: 12_000}, {}, 12_000],
      ['after 10 s if resignGraceMs was not set', {}, {}, 10_000],
      ['after waitMs, whatever resignGraceMs says', {resignGraceMs: 30_000}, {waitMs: 2000}, 2000],
    ] as const;
    for (const [when, options, closeOptions, ms] of limits) {
      it(`ends the leadership ${when}`, async () => {
        await lead(options);

        expect(await nodes.clock.until(close(closeOptions))).to.be.within(ms, ms + 100);
        expect(await isHeld()).to.equal(false);
      });
    }
  });
});

describe('the method that `await using` calls', () => {
  it('can be replaced by a spy', async () => {
    await using locker = new Locker((await oneNode.get()).connect());
    const lock = await locker.acquire(newName());
    const dispose = lock[Symbol.asyncDispose];
    let calls = 0;
    lock[Symbol.asyncDispose] = () => {
      calls += 1;
      return dispose.call(lock);
    };

    {
      await using _ = lock;
    }

    expect([calls, lock.isHeld]).to.deep.equal([1, false]);
  });
});
