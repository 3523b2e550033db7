import {expect} from 'chai';
import {LockTimeoutError, type Lock, type Locker} from '../../src/index.ts';
import {LeaderElection} from '../../src/election/index.ts';

import type {Process} from '../support/memory-nodes.ts';
import {rejectionOf} from '../support/rejection.ts';
import {Scene} from './support/takeovers.ts';

type Take = (locker: Locker) => Promise<Pick<Lock, 'signal'> | void>;

const writer: Take = (locker) => locker.acquire('a');
const reader: Take = (locker) => locker.acquire('a', {mode: 'shared'});
const permit: Take = (locker) => locker.semaphore('a', {permits: 1}).acquire();
const leader: Take = async (locker) => (await new LeaderElection(locker, 'a').terms().next()).value;

describe('after a flush, a waiter', () => {
  const scene = new Scene();
  const now = (): number => scene.clock.monotonic();

  /** Lets a process wait for some time. The result has the promise of when it gets its lock. */
  async function wait({machine, locker}: Process, take: Take, ms = 3400) {
    const grantedAt = machine.run(() => take(locker)).then(now);
    await scene.clock.advance(ms);
    return {grantedAt};
  }

  for (const [title, hold, take] of [
    ['for a lock', writer, writer],
    ['with a short TTL', writer, (locker: Locker) => locker.acquire('a', {ttlMs: 1000})],
    ['behind a reader', reader, writer],
    ['for a shared lock', writer, reader],
    ['for a permit', permit, permit],
    ['to lead', leader, leader],
  ] as const) {
    it(`${title} begins only when the holder has been told to stop`, async () => {
      const held = await (await scene.runningProcess()).run(hold);
      let stoppedAt = Infinity;
      held?.signal.addEventListener('abort', () => (stoppedAt = now()));
      const {grantedAt} = await wait(await scene.runningProcess(), take);
      const flushedAt = now();

      await scene.send('FLUSHDB');

      expect(await scene.clock.until(grantedAt)).to.be.within(stoppedAt, flushedAt + 5500);
    });
  }

  it('waits for the holder to be told although its latest requests have failed', async () => {
    const held = await (await scene.runningProcess()).acquire();
    let stoppedAt = Infinity;
    held.signal.addEventListener('abort', () => (stoppedAt = now()));
    const waiter = await scene.runningProcess();
    const {grantedAt} = await wait(waiter, writer, 2400);
    waiter.refusal = new Error('Connection is closed.');
    await scene.clock.advance(1000);
    const flushedAt = now();

    await scene.send('FLUSHDB');
    waiter.refusal = undefined;

    expect(await scene.clock.until(grantedAt)).to.be.within(stoppedAt, flushedAt + 5500);
  });

  const WAITS: Readonly<Record<string, (locker: Locker, timeoutMs: number) => Promise<unknown>>> = {
    'a lock': (locker, timeoutMs) => locker.acquire('a', {timeoutMs}),
    'a permit': (locker, timeoutMs) =>
      locker.semaphore('a', {permits: 2}).acquire({permits: 2, timeoutMs}),
  };

  for (const [title, take] of Object.entries(WAITS)) {
    it(`whose time for ${title} ends meanwhile is told of the flush, and of no holder`, async () => {
      await (await scene.runningProcess()).run((locker) => take(locker, 2000));
      const {machine, locker} = await scene.runningProcess();
      const failing = rejectionOf(machine.run(() => take(locker, 2000)));
      await scene.clock.advance(500);

      await scene.send('FLUSHDB');

      const error = await scene.clock.until(failing);
      expect(error).to.be.an.instanceOf(LockTimeoutError);
      expect(String(error))
        .to.match(/held by nobody, because Redis was flushed\. .*`recoveryPauseMs: 0`/)
        .and.not.include('takes so long');
    });
  }

  it('keeps a newcomer out too', async () => {
    await (await scene.runningProcess()).acquire();
    await wait(await scene.runningProcess(), (locker) => locker.using('a', () => {}));
    await scene.send('FLUSHDB');
    await scene.clock.advance(1500);

    expect(await scene.isTakenWithin(1000, await scene.runningProcess())).to.equal(false);
  });

  it('does not wait for the holder with `recoveryPauseMs: 0`', async () => {
    await (await scene.runningProcess()).acquire();
    const {grantedAt} = await wait(await scene.runningProcess({recoveryPauseMs: 0}), writer);
    const flushedAt = now();

    await scene.send('FLUSHDB');

    expect((await scene.clock.until(grantedAt)) - flushedAt).to.be.below(1500);
  });

  it('adds nothing to the pause, if a restart has emptied Redis', async () => {
    const holder = await scene.runningProcess();
    await holder.acquire();
    const {grantedAt} = await wait(await scene.runningProcess(), writer);
    const restartedAt = now();

    holder.cut(0);
    scene.redis.restart();

    expect((await scene.clock.until(grantedAt)) - restartedAt).to.be.within(10_000, 11_600);
  });
});
