import {expect} from 'chai';
import {
  Locker,
  LockerClosedError,
  LockLostError,
  QuorumError,
  type Lock,
  type StealOptions,
} from '../../src/index.ts';
import {LeaderElection} from '../../src/election/index.ts';

import {Dice} from '../support/dice.ts';
import {MemoryNodes, type Process} from '../support/memory-nodes.ts';
import {at} from '../support/nodes.ts';
import {rejectionOf} from '../support/rejection.ts';
import {skipInSample} from '../support/sweeps.ts';
import {Warnings} from '../support/warning.ts';

/** Resolves when the signal aborts, or after `ms`, to whether it has aborted. */
async function stopped({machine}: Process, lock: Pick<Lock, 'signal'>, ms: number) {
  for (let doneMs = 0; doneMs < ms && !lock.signal.aborted; doneMs += 10) await machine.sleep(10);
  return lock.signal.aborted;
}

type ChatOptions = StealOptions & {readonly workMs?: number};

const isTheft = (error: unknown): boolean => LockLostError.find(error)?.isStolen === true;

for (const [layout, count] of Object.entries({'one node': 1, 'three nodes': 3})) {
  describe(`steal with a grace period, on ${layout}`, () => {
    const nodes = new MemoryNodes();
    const start = (options = {}): Process =>
      nodes.start({ttlMs: 10_000, ...options}, nodes.all.slice(0, count));
    const now = (): number => nodes.clock.monotonic();
    const advance = (ms: number) => nodes.clock.advance(ms);
    let holder: Process;
    let thief: Process;
    let history: string[];

    beforeEach(() => {
      [holder, thief, history] = [start(), start(), []];
    });

    /** Acquires `a`, and waits until the process listens for notifications. */
    async function hold(options = {}, by = holder): Promise<Lock> {
      const lock = await by.run((locker) => locker.acquire('a', options));
      await advance(500);
      return lock;
    }

    const steal = (options = {}, by = thief): Promise<Lock> =>
      by.machine.run(() => by.locker.steal('a', options));

    /** Steals `a`, works for `workMs` unless it is stopped, saves for 50 ms, and notes all that. */
    const chat = (by: Process, text: string, {workMs = 500, ...options}: ChatOptions = {}) =>
      by.machine.run(async () => {
        const lock = await by.locker.steal('a', options).catch((error: unknown) => {
          history.push(`${text} ${isTheft(error) ? 'overtaken' : String(error)}`);
        });
        if (lock === undefined) return;
        history.push(text);
        const isCut = await stopped(by, lock, workMs);
        await by.machine.sleep(50);
        history.push(isCut ? 'cut' : 'whole');
        await lock.release();
      });

    /** Resolves to the result or the error of work, to which a thief comes after half a second. */
    const robbed = async <T>(work: () => Promise<T>): Promise<unknown> => {
      const outcome = holder.machine.run(work).catch((error: unknown) => error);
      await advance(500);
      await nodes.clock.until(chat(thief, 'thief'));
      return nodes.clock.until(outcome);
    };

    describe('the holder', () => {
      it('is asked within milliseconds, keeps its lock beyond its TTL, and loses nothing', async () => {
        using warnings = new Warnings('HOLDFAST_LOST');
        const events: string[] = [];
        for (const name of ['lost', 'released'] as const) {
          holder.locker.on(name, () => events.push(name));
        }
        const old = await hold({ttlMs: 1000});

        const stealing = steal();
        await advance(10);
        expect(isTheft(old.signal.reason)).to.equal(true);
        await advance(3000);
        await holder.run(async () => {
          old.assertHeld();
          await old.extend();
          await old.announce('saving');
          if (count === 1) await old.guard.run([['SET', 'answer', 'half']]);
        });

        expect(await holder.run(() => old.release())).to.equal(true);
        expect((await nodes.clock.until(stealing, 20)).fence).to.be.above(old.fence);
        expect([events, warnings.messages]).to.deep.equal([['released'], []]);
      });

      for (const mode of ['exclusive', 'shared'] as const) {
        it(`is asked at its next renewal if it gets no notifications: ${mode}`, async () => {
          const clients = holder.links.map((link) => ({send: link.send.bind(link)}));
          const deaf = new Locker(clients, {clocks: holder.machine.clocks});
          const old = await holder.run(() => deaf.acquire('a', {mode}));
          await advance(7000);
          expect(old.signal.aborted).to.equal(false);

          steal().catch(() => {});
          await advance(3400);

          expect([isTheft(old.signal.reason), old.isHeld]).to.deep.equal([true, true]);
        });
      }

      it('is forced out after graceMs, which is a loss', async () => {
        const losses: boolean[] = [];
        holder.locker.on('lost', ({error}) => losses.push(error.isStolen));
        const old = await hold();
        const askedAt = now();

        await nodes.clock.until(steal({graceMs: 450}));

        expect(now() - askedAt).to.be.within(450, 480);
        await advance(10);
        expect([losses, old.isHeld]).to.deep.equal([[true], false]);
      });

      it('has its grace period only once, although each thief gives up and tries again', async () => {
        await hold();
        const askedAt = now();

        const locks = [];
        for (let tries = 0; tries < 3; tries += 1) {
          const cancel = new AbortController();
          void thief.machine.sleep(700).then(() => cancel.abort());
          const stealing = steal({graceMs: 2000, signal: cancel.signal});
          locks.push(await nodes.clock.until(stealing.catch(() => undefined)));
        }

        expect(locks.map((lock) => lock?.isHeld)).to.deep.equal([undefined, undefined, true]);
        expect(now() - askedAt).to.be.within(2000, 2100);
      });

      it('loses none of its grace period while no thief waits', async () => {
        await hold();
        const cancel = new AbortController();
        const cancelled = rejectionOf(steal({graceMs: 2000, signal: cancel.signal}));
        await advance(50);
        cancel.abort();
        await nodes.clock.until(cancelled);
        await advance(3000);
        const askedAt = now();

        await nodes.clock.until(steal({graceMs: 2000}));

        expect(now() - askedAt).to.be.within(1900, 2100);
      });

      it('has no longer grace period if the thief is far away', async () => {
        await hold();
        thief = start({ttlMs: 60_000});
        for (const link of thief.links) link.requests = {delayMs: 600};
        await thief.run((locker) => locker.using('warm-up', () => {}));
        const askedAt = now();
        const cancel = new AbortController();
        void thief.machine.sleep(20_000).then(() => cancel.abort());

        await nodes.clock.until(steal({graceMs: 3000, signal: cancel.signal}));

        expect(now() - askedAt).to.be.within(3000, 11_000);
      });

      it('has a grace period that is longer than a minute', async function () {
        skipInSample(this);
        await hold({ttlMs: 60_000});
        const askedAt = now();
        const stealing = steal({graceMs: 63_000});
        await advance(61_000);
        steal({graceMs: Infinity}, start()).catch(() => {});

        await nodes.clock.until(stealing);

        expect(now() - askedAt).to.be.within(63_000, 63_100);
      });

      it('has a grace period of its own if it is a reader that came while the thief was frozen', async () => {
        const first = await hold({mode: 'shared'});
        const stealing = steal({graceMs: 1000});
        await advance(100);
        thief.machine.freeze();
        await advance(1500);
        await holder.run(() => first.release());
        await hold({mode: 'shared'});
        const thawedAt = now();

        thief.machine.thaw();

        await nodes.clock.until(stealing);
        expect(now() - thawedAt).to.be.within(1000, 1100);
      });

      it('has 10 s by default', async () => {
        await hold();
        const askedAt = now();

        await nodes.clock.until(steal());

        expect(now() - askedAt).to.be.within(10_000, 10_050);
      });

      it('is never forced out with an endless graceMs, and the thief does not time out', async () => {
        thief = start({timeoutMs: 100});
        const old = await hold();
        const stealing = steal({graceMs: Infinity});

        await advance(20_000);

        expect(await holder.run(() => old.release())).to.equal(true);
        expect((await nodes.clock.until(stealing)).isHeld).to.equal(true);
      });

      it('is one of many readers, which are all asked and all waited for', async () => {
        const readers = [start(), start(), start()];
        const locks: Lock[] = [];
        for (const reader of readers) locks.push(await hold({mode: 'shared'}, reader));
        const stealing = steal().then(() => history.push('thief'));
        await advance(10);
        expect(locks.map(({signal}) => signal.aborted)).to.deep.equal([true, true, true]);

        for (const [index, reader] of readers.entries()) {
          await advance(400);
          history.push(String(await reader.run(async () => locks[index]?.release())));
        }

        await nodes.clock.until(stealing);
        expect(history).to.deep.equal(['true', 'true', 'true', 'thief']);
      });

      it('is detached, and keeps the lock until the grace period ends', async () => {
        const old = await hold();
        await holder.run(() => old.detach(60_000));
        const askedAt = now();

        await nodes.clock.until(steal({graceMs: 2000}));

        expect(now() - askedAt).to.be.within(2000, 2050);
      });
    });

    describe('work that is asked to stop', () => {
      const FORMS: Record<string, (work: (lock: Lock) => Promise<unknown>) => Promise<unknown>> = {
        'a section': (work) => holder.locker.using('a', work),
        'a block': async (work) => {
          await using lock = await holder.locker.acquire('a');
          return await work(lock);
        },
        'an inner section': (work) =>
          holder.locker.using('a', {reentrant: true}, () =>
            holder.locker.using('a', {reentrant: true}, work).then((result) => {
              history.push('the inner section returns');
              return result;
            }),
          ),
        'a job': (work) => holder.locker.runIfDue('a', {windowMs: 60_000, maxHoldMs: 9000}, work),
        ...(count === 1 && {'a run of once': (work) => holder.locker.once('a', work)}),
      };

      for (const [form, run] of Object.entries(FORMS)) {
        it(`throws if it has read its signal, and ends before the thief begins: ${form}`, async () => {
          const outcome = await robbed(() =>
            run(async (lock) => {
              await stopped(holder, lock, 5000);
              await holder.machine.sleep(200);
              history.push('saved');
            }),
          );

          expect(isTheft(outcome)).to.equal(true);
          expect(history).to.deep.equal(['saved', 'thief', 'whole']);
        });

        it(`returns as usual if it has never read its signal: ${form}`, async () => {
          const outcome = await robbed(() =>
            run(async (lock) => {
              await holder.machine.sleep(1000);
              lock.assertHeld();
              return lock.isHeld;
            }),
          );

          expect(outcome).to.equal(true);
        });
      }

      it('throws from an inner section that begins after the request, because that may skip its work', async () => {
        const outcome = await robbed(() =>
          holder.locker.using('a', {reentrant: true}, async (lock) => {
            await stopped(holder, lock, 5000);
            const {signal} = lock;
            await holder.locker.using('a', {reentrant: true}, () => {
              if (!signal.aborted) history.push('rows');
            });
            history.push('marked as done');
          }),
        );

        expect(isTheft(outcome)).to.equal(true);
        expect(history).to.deep.equal(['thief', 'whole']);
      });

      it('ends its term in order if it is a leader, and leads again', async () => {
        using warnings = new Warnings('HOLDFAST_TERM');
        const election = new LeaderElection(holder.locker, 'a', {
          onError: (error) => history.push(String(error)),
        });
        void holder.machine.run(() =>
          election.run(async (term) => {
            history.push('leads');
            await stopped(holder, term, 60_000);
            await holder.machine.sleep(200);
            history.push(`ends as leader: ${term.isLeader}`);
          }),
        );
        await advance(500);

        await nodes.clock.until(chat(thief, 'thief'));
        await advance(1500);

        expect(history).to.deep.equal(['leads', 'ends as leader: true', 'thief', 'whole', 'leads']);
        expect(warnings.messages).to.deep.equal([]);
      });

      it('is waited for by its closing locker, and gets further locks', async () => {
        const outcome = await robbed(async () => {
          await using lock = await holder.locker.acquire('a');
          await stopped(holder, lock, 5000);
          void holder.locker.close();
          await holder.machine.sleep(200);
          await holder.locker.using('b', () => history.push('saved'));
        });

        expect(isTheft(outcome)).to.equal(true);
        expect(history).to.deep.equal(['saved', 'thief', 'whole']);
      });
    });

    describe('a thief', () => {
      it('goes ahead of more waiters than a short queue has', async () => {
        const old = await hold();
        const waiters = [holder, ...Array.from({length: 20}, () => start())];
        const waiting = waiters.map(({machine, locker}) =>
          machine.run(() => locker.using('a', () => void history.push('waiter'))),
        );
        await advance(300);
        // A search of the long queue leaves an index, which knows nothing of the thief.
        await start().run((locker) => locker.tryAcquire('a', {mode: 'shared'}));

        const chatting = chat(thief, 'thief');
        await advance(20);
        await holder.run(() => old.release());
        await nodes.clock.until(Promise.all([chatting, ...waiting]));

        expect(history.slice(0, 3)).to.deep.equal(['thief', 'whole', 'waiter']);
        expect(history).to.have.lengthOf(2 + waiters.length);
      });

      it('keeps its order among those of one turn of one process, and only the last is not stopped', async () => {
        const texts = Array.from({length: 25}, (_, index) => `Q${index}`);

        await nodes.clock.until(Promise.all(texts.map((text) => chat(thief, text))));

        const expected = texts.flatMap((text) => [text, text === 'Q24' ? 'whole' : 'cut']);
        expect(history).to.deep.equal(expected);
      });

      it('gives each of three holders that hang in turn its own grace period', async () => {
        await hold();
        const askedAt = now();
        const times: number[] = [];
        const stealing: Promise<unknown>[] = [];
        for (const each of [start(), start(), start()]) {
          stealing.push(
            steal({}, each).then(() => times.push(Math.floor((now() - askedAt) / 1e4))),
          );
          await advance(100);
        }

        await nodes.clock.until(Promise.all(stealing));

        expect(times).to.deep.equal([1, 2, 3]);
      });

      const ENDS: Record<string, (cancel: AbortController) => unknown> = {
        'is cancelled': (cancel) => cancel.abort(),
        'is killed': () => thief.machine.kill(),
        'has a locker that closes': () => thief.machine.run(() => thief.locker.close()),
      };
      for (const [end, leave] of Object.entries(ENDS)) {
        it(`takes nothing if it ${end}`, async () => {
          const old = await hold();
          const cancel = new AbortController();
          steal({graceMs: 1000, signal: cancel.signal}).catch((error: unknown) => {
            if (error !== cancel.signal.reason) expect(error).to.be.instanceOf(LockerClosedError);
          });
          await advance(500);

          leave(cancel);
          await advance(3000);

          expect(await holder.run(() => old.release())).to.equal(true);
          const next = await start().run((locker) => locker.tryAcquire('a'));
          await advance(1000);
          expect(next?.signal.aborted).to.equal(false);
        });
      }

      it('is not stopped for a later thief that has given up before its turn', async () => {
        const old = await hold();
        const chatting = chat(thief, 'Q1');
        await advance(100);
        const cancel = new AbortController();
        steal({signal: cancel.signal}, start()).catch(() => {});
        await advance(100);
        cancel.abort();
        await advance(10);

        await holder.run(() => old.release());

        await nodes.clock.until(chatting);
        expect(history).to.deep.equal(['Q1', 'whole']);
      });

      it('gives the lock back if it is cancelled right after the grant', async () => {
        const cancel = new AbortController();
        thief.holdRepliesMs = 20;
        await thief.run((locker) => locker.using('warm-up', () => {}));
        const error = rejectionOf(steal({signal: cancel.signal}));
        await advance(count === 1 ? 30 : 50);
        expect(await nodes.all[0]?.send('EXISTS', ['lock:a'])).to.equal(1);

        cancel.abort();

        expect(await nodes.clock.until(error)).to.equal(cancel.signal.reason);
        expect(await nodes.all[0]?.send('EXISTS', ['lock:a'])).to.equal(0);
      });

      for (const [when, workMs] of Object.entries({'is at work': 3000, 'is done': 100})) {
        it(`throws if it wakes from a freeze when a newer thief ${when}`, async () => {
          const old = await hold();
          const chats = [chat(thief, 'Q1')];
          await advance(100);
          thief.machine.freeze();
          await advance(1100);
          chats.push(chat(start(), 'Q2', {workMs}));
          await advance(100);
          await holder.run(() => old.release());
          await advance(500);

          thief.machine.thaw();

          await nodes.clock.until(Promise.all(chats));
          expect(history).to.have.members(['Q2', 'whole', 'Q1 overtaken']);
          expect((await start().run((locker) => locker.inspect('a'))).isHeld).to.equal(false);
        });
      }

      it('still stops an older thief after a freeze', async () => {
        const old = await hold();
        const chats = [chat(start(), 'Q1', {workMs: 9000})];
        await advance(100);
        chats.push(chat(thief, 'Q2'));
        await advance(100);
        thief.machine.freeze();
        await advance(1500);
        await holder.run(() => old.release());
        await advance(500);

        thief.machine.thaw();

        await nodes.clock.until(Promise.all(chats));
        expect(history).to.deep.equal(['Q1', 'cut', 'Q2', 'whole']);
      });

      it('does not stop a newer thief that has no grace period', async () => {
        await hold();
        const chats = [chat(thief, 'Q1')];
        await advance(100);

        chats.push(chat(start(), 'Q2', {workMs: 2000, graceMs: 0}));

        await nodes.clock.until(Promise.all(chats));
        expect(history).to.deep.equal(['Q2', 'Q1 overtaken', 'whole']);
      });

      it('fails when `acquire` would, counted from when Redis goes down', async () => {
        thief = start({timeoutMs: 4000});
        await hold();
        const error = rejectionOf(steal({graceMs: 60_000}));
        await advance(6000);
        const downAt = now();

        thief.cut(0, 1, 2);

        expect(await nodes.clock.until(error)).to.be.instanceOf(QuorumError);
        expect(now() - downAt).to.be.within(3600, 4100);
      });

      it('asks the holder at once during a recovery pause, and gets the lock only after it', async () => {
        await thief.run((locker) => locker.using('warm-up', () => {}));
        const old = await hold();
        for (const node of nodes.all) node.restart();
        const restartedAt = now();
        await advance(4000);

        const stealing = steal();
        await advance(50);

        expect(isTheft(old.signal.reason)).to.equal(true);
        expect(await holder.run(() => old.release())).to.equal(true);
        await nodes.clock.until(stealing);
        expect(now() - restartedAt).to.be.at.least(10_000);
      });

      it('waits out a recovery pause in which the holder has yet to put its lock back', async () => {
        await thief.run((locker) => locker.using('warm-up', () => {}));
        const old = await hold();
        const saving = holder.machine.run(async () => {
          await stopped(holder, old, 60_000);
          await holder.machine.sleep(200);
          history.push(`released: ${await old.release()}`);
        });

        for (const node of nodes.all) node.restart();

        await nodes.clock.until(Promise.all([saving, chat(thief, 'thief')]));
        expect(history).to.have.members(['released: true', 'thief', 'whole']);
      });

      // On several nodes, a thief learns of the pause only when the lock is free.
      if (count === 1) {
        it('takes nothing if it gives up during a recovery pause, also after its grace period', async () => {
          await thief.run((locker) => locker.using('warm-up', () => {}));
          const old = await hold();
          for (const node of nodes.all) node.restart();
          await advance(1000);
          const cancel = new AbortController();
          const stealing = rejectionOf(steal({graceMs: 1000, signal: cancel.signal}));
          await advance(3000);

          cancel.abort();
          await nodes.clock.until(stealing);

          expect(await holder.run(() => old.release())).to.equal(true);
        });
      }

      it('keeps its order among the thieves that come during a recovery pause', async () => {
        const other = start();
        for (const each of [thief, other])
          await each.run((locker) => locker.using('warm-up', () => {}));
        for (const node of nodes.all) node.restart();

        const chats = [];
        for (const [index, by] of [thief, other, thief, other].entries()) {
          await advance(1000);
          chats.push(chat(by, `m${index + 1}`));
        }
        await nodes.clock.until(Promise.all(chats));

        expect(history.join(' ')).to.equal('m1 cut m2 cut m3 cut m4 whole');
      });
    });

    it('drops none of the thieves that come together from processes at different distances', async () => {
      for (let seed = 1; seed <= 8; seed += 1) {
        const dice = new Dice(seed);
        const processes = Array.from({length: 4}, () => start({random: dice.random}));
        for (const each of processes) {
          await each.run((locker) => locker.using('warm-up', () => each.machine.sleep(200)));
          for (const link of each.links) link.requests = {delayMs: dice.whole(1, 15)};
        }
        history = [];

        await nodes.clock.until(Promise.all(processes.map((each) => chat(each, 'Q'))));

        expect(history.join(' '), `seed ${seed}`).to.equal('Q cut Q cut Q cut Q whole');
        for (const each of processes) await each.run((locker) => locker.close());
      }
    });
  });
}

describe('steal with a grace period, while one of three nodes is down', () => {
  const nodes = new MemoryNodes();

  it('forces the holder out, although the grace period ends later on one node', async () => {
    const [holder, thief] = [nodes.start({ttlMs: 10_000}), nodes.start({ttlMs: 10_000})];
    await thief.run((locker) => locker.using('warm-up', () => thief.machine.sleep(500)));
    await holder.run((locker) => locker.acquire('a'));
    at(nodes.all, 2).kill();
    const askedAt = nodes.clock.monotonic();
    const stealing = thief.machine.run(() => thief.locker.steal('a', {graceMs: 3000}));
    at(thief.links, 1).requests = {delayMs: 100};
    await nodes.clock.advance(1500);
    at(thief.links, 1).requests = {};

    await nodes.clock.until(stealing);

    expect(nodes.clock.monotonic() - askedAt).to.be.within(3000, 4500);
  });
});

describe('steal with a grace period, during a rolling restart of three nodes', () => {
  const nodes = new MemoryNodes();

  it('asks only a few times a second while one node is free, one is held and one pauses', async () => {
    const [holder, thief] = [nodes.start({ttlMs: 60_000}), nodes.start({ttlMs: 60_000})];
    await thief.run((locker) => locker.using('warm-up', () => thief.machine.sleep(500)));
    await holder.run((locker) => locker.acquire('a'));
    holder.machine.kill();
    for (const link of thief.links) link.requests = {delayMs: 1};
    for (const index of [1, 2]) {
      await nodes.clock.advance(11_000);
      at(nodes.all, index).restart();
      await thief.run((locker) => locker.using('warm-up', () => thief.machine.sleep(100)));
    }
    thief.scripts = 0;

    await nodes.clock.until(thief.machine.run(() => thief.locker.steal('a')));

    expect(thief.scripts).to.be.within(100, 2500);
  });
});
