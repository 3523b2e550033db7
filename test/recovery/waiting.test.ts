import {expect} from 'chai';
import {Locker, QuorumError, type LockerOptions} from '../../src/index.ts';

import type {Process} from '../support/memory-nodes.ts';
import {rejectionOf} from '../support/rejection.ts';
import {CALLS, Scene, type Call} from './support/takeovers.ts';

const OUTAGE = new Error('connect ECONNREFUSED 127.0.0.1:6379');

describe('calls that wait through a pause', () => {
  const scene = new Scene();
  const now = (): number => scene.clock.monotonic();

  /** Starts calls for different locks, and resolves to when each has got its lock. */
  const crowdOf = ({machine, locker}: Process): Promise<number[]> =>
    machine.run(() =>
      Promise.all(Array.from({length: 200}, (_, name) => locker.using(`${name}`, now))),
    );

  for (const nodeCount of [1, 3]) {
    it(`ask twice a second all together, on ${nodeCount} nodes`, async () => {
      for (const [name, call] of Object.entries(CALLS)) {
        if (name === 'once' && nodeCount > 1) continue;
        const process = await scene.runningProcess({}, nodeCount);
        for (const node of scene.all) node.restart();
        const calls = Array.from({length: 50}, (_, index) =>
          process.machine.run(() => call(process.locker, () => {}, `a${index}`)),
        );
        await scene.clock.advance(1000);
        const before = process.scripts;
        await scene.clock.advance(8000);

        // On several nodes, a release follows each failed attempt.
        expect(process.scripts - before, name).to.be.at.most(40 * nodeCount);
        await scene.clock.until(Promise.all(calls).then(() => process.locker.close()));
      }
    });
  }

  it('learn soon that Redis has died during the pause', async () => {
    const process = await scene.runningProcess();
    scene.redis.restart();
    const since = now();
    setTimeout(() => (process.refusal = OUTAGE), 2000);

    const times = await process.run((locker) => {
      const plain = Array.from({length: 30}, (_, name) =>
        locker.acquire(`${name}`, {timeoutMs: 9000}),
      );
      void Promise.allSettled(plain);
      return Promise.all([
        // The first call waits behind a call that has no fallback.
        locker.using('0', {ifUnavailable: now}, () => 0),
        locker.once('a', () => 0, {ifUnavailable: now}),
        rejectionOf(locker.tryAcquire('b')).then(now),
      ]);
    });

    for (const time of times) expect(time - since).to.be.within(2000, 5000);
  });

  it('wake up one after the other, within half a second', async () => {
    let draws = 0;
    const process = await scene.runningProcess({random: () => ((draws += 1) * 0.618) % 1});
    scene.redis.restart();
    const since = now();

    const times = (await scene.clock.until(crowdOf(process))).map((time) => time - since);

    const crowds = Map.groupBy(times, (ms) => Math.floor(ms / 10)).values();
    expect(Math.max(...crowds.map(({length}) => length))).to.be.below(40);
    for (const ms of times) expect(ms).to.be.within(10_000, 10_600);
  });

  /** Restarts Redis, and resolves to a process whose calls wake up as late as they may. */
  async function pausedProcess(options: LockerOptions, nodeCount = 1): Promise<Process> {
    const process = await scene.runningProcess({random: () => 0.99, ...options}, nodeCount);
    for (const node of scene.all) node.restart();
    return process;
  }

  describe('with a timeout that ends just after the pause', () => {
    for (const [name, call] of Object.entries(CALLS)) {
      for (const nodeCount of name === 'a permit' ? [1, 3] : [1]) {
        it(`wake up in time, although a crowd sleeps too: ${name}, on ${nodeCount} nodes`, async () => {
          const process = await pausedProcess({timeoutMs: 10_100}, nodeCount);
          const crowd = Promise.allSettled([crowdOf(process)]);
          let isGranted = false;

          await process.run((locker) => call(locker, () => (isGranted = true)));

          expect(isGranted).to.equal(true);
          await scene.clock.until(crowd);
        });
      }
    }

    it('get their turn behind a call for the same lock that has more time', async () => {
      const process = await pausedProcess({});
      const crowd = crowdOf(process);
      await scene.clock.advance(9900);

      const outcome = await process.run((locker) =>
        locker.using('199', {timeoutMs: 200, ifUnavailable: () => 'unlocked'}, () => 'locked'),
      );

      expect(outcome).to.equal('locked');
      await scene.clock.until(crowd);
    });
  });

  it('cause no error reply, at which a client could close its connection', async () => {
    const errors: string[] = [];
    const locker = new Locker({
      send: (command, args) =>
        scene.redis.send(command, args).catch((error: Error) => {
          errors.push(error.message);
          throw error;
        }),
    });
    await scene.clock.until(locker.using('a', () => {}));
    scene.redis.failOver();

    await scene.clock.until(locker.using('a', () => {}));

    expect(errors.filter((message) => !message.startsWith('NOSCRIPT'))).to.deep.equal([]);
    await scene.clock.until(locker.close());
  });

  describe('and give up', () => {
    for (const nodeCount of [1, 3]) {
      it(`learn from \`retryAfterMs\` when the pause ends, on ${nodeCount} nodes`, async () => {
        const process = await scene.runningProcess({timeoutMs: 3000}, nodeCount);
        for (const node of scene.all) node.restart();

        // The second call waits behind the first.
        const errors = await process.run((locker) =>
          Promise.all(['a', 'a', 'b'].map((name) => rejectionOf(locker.acquire(name)))),
        );

        for (const error of errors) {
          expect(error).to.be.instanceOf(QuorumError);
          expect((error as QuorumError).retryAfterMs).to.be.within(6900, 7100);
        }
      });
    }

    it('get no `retryAfterMs` for an outage', async () => {
      const process = await scene.runningProcess({timeoutMs: 3000});
      process.refusal = OUTAGE;

      const error = await rejectionOf(process.acquire());

      expect(error).to.be.instanceOf(QuorumError).and.not.to.have.property('retryAfterMs');
    });
  });

  /** Makes a call when an outage of 10 s begins. Resolves to how it has ended, and after how long. */
  async function outcomeOf(name: string, options: LockerOptions, nodeCount = 1) {
    const process = await scene.runningProcess(options, nodeCount);
    const since = now();
    process.refusal = OUTAGE;
    setTimeout(() => {
      for (const node of scene.all) node.restart();
      process.refusal = undefined;
    }, 10_000);
    let outcome = 'skipped';
    await process
      .run((locker) => (CALLS[name] as Call)(locker, () => (outcome = 'granted')))
      .catch((error: Error) => (outcome = error.name));
    const ms = now() - since;
    await scene.clock.until(process.locker.close());
    return {outcome, ms};
  }

  describe('after an outage of 10 s', () => {
    for (const [name, nodeCount] of [
      ['using', 1],
      ['several names', 1],
      ['a permit', 1],
      ['a permit', 3],
      ['once', 1],
      ['runIfDue', 1],
    ] as const) {
      it(`succeed with the default timeout: ${name}, on ${nodeCount} nodes`, async () => {
        const {outcome, ms} = await outcomeOf(name, {}, nodeCount);

        expect(outcome).to.equal('granted');
        expect(ms).to.be.within(20_000, 22_000);
      });

      it(`keep to a timeout that was set: ${name}, on ${nodeCount} nodes`, async () => {
        const {outcome, ms} = await outcomeOf(name, {timeoutMs: 15_000}, nodeCount);

        expect(outcome).to.equal('QuorumError');
        expect(ms).to.be.within(15_000, 15_100);
      });
    }
  });

  it('give up after 25 s by default if the server keeps crashing', async () => {
    const process = await scene.runningProcess();
    scene.redis.restart();
    const crashes = setInterval(() => scene.redis.restart(), 4000);
    const since = now();

    const error = await rejectionOf(process.acquire());
    clearInterval(crashes);

    expect(error).to.be.instanceOf(QuorumError);
    expect(now() - since).to.be.within(25_000, 25_100);
  });

  it('name the longer timeout if the lock is busy after the pause', async () => {
    const [holder, rival] = [await scene.runningProcess(), await scene.runningProcess()];
    await holder.acquire();
    scene.redis.restart();

    expect(await rejectionOf(rival.acquire())).to.include({timeoutMs: 25_000});
  });

  it('do not prolong the timeout of a call that begins after the pause', async () => {
    const [holder, rival] = [await scene.runningProcess(), await scene.runningProcess()];
    await holder.acquire();
    scene.redis.restart();
    await scene.waitMsOf(rival);
    const since = now();

    const error = await rejectionOf(rival.acquire());

    expect(error).to.include({code: 'ERR_LOCK_TIMEOUT'});
    expect(now() - since).to.be.within(15_000, 15_100);
  });
});
