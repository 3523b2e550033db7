import {expect} from 'chai';
import {ExecutionError, Redlock, type RedlockAbortSignal} from '../../src/redlock/index.ts';
import {Machine, type Link, type MemoryRedis} from '../../src/testing/index.ts';

import {MemoryNodes} from '../support/memory-nodes.ts';
import {at} from '../support/nodes.ts';
import {rejectionOf} from '../support/rejection.ts';
import {usedBytes} from '../support/used-bytes.ts';
import {freezeFor} from './support/freeze.ts';

const DURATION_MS = 5000;

describe('a routine of holdfast/redlock', () => {
  const nodes = new MemoryNodes();
  let redis: MemoryRedis;
  let machine: Machine;
  let link: Link;

  beforeEach(() => {
    redis = at(nodes.all, 0);
    machine = new Machine(nodes.clock);
    link = machine.connect(redis, {requests: {delayMs: 1}});
  });

  function using<T>(routine: (signal: RedlockAbortSignal) => Promise<T>): Promise<T> {
    const section = machine.run(() => new Redlock([link]).using(['a'], DURATION_MS, routine));
    return nodes.clock.until(section);
  }

  const block = (ms: number): Promise<void> => freezeFor(ms, machine, nodes.clock);

  for (const blockMs of [4000, 4600]) {
    it(`goes on under its lock after it has blocked for ${blockMs} ms, again and again`, async () => {
      const seen = await using(async (signal) => {
        const value = await redis.send('GET', ['a']);
        for (let round = 0; round < 3; round += 1) {
          await block(blockMs);
          await machine.sleep(20);
        }
        await machine.sleep(3 * DURATION_MS);
        return {isAborted: signal.aborted, hasKey: (await redis.send('GET', ['a'])) === value};
      });

      expect(seen).to.deep.equal({isAborted: false, hasKey: true});
    });
  }

  it('returns its result if its signal has aborted, but its key has not expired', async () => {
    const wasAborted = await using(async (signal) => {
      await block(DURATION_MS - 100);
      await machine.sleep(20);
      return signal.aborted;
    });

    expect(wasAborted).to.equal(true);
    expect(await redis.send('GET', ['a'])).to.equal(null);
  });

  const LOSSES: Readonly<Record<string, () => Promise<unknown>>> = {
    'has expired': () => block(DURATION_MS + 10),
    'was taken': () => block(4000).then(() => redis.send('SET', ['a', 'other'])),
    'was taken after the signal had aborted': async () => {
      await block(DURATION_MS - 100);
      await machine.sleep(20);
      await redis.send('SET', ['a', 'other']);
    },
    'has expired, and the reply to its release is lost': async () => {
      await block(DURATION_MS + 10);
      await machine.sleep(20);
      link.replies = {delayMs: 50};
      setTimeout(() => {
        link.cut();
        link.mend();
      }, 20);
    },
    'may have expired while Redis was out of reach': () => {
      link.cut();
      return machine.sleep(DURATION_MS);
    },
  };

  for (const [title, lose] of Object.entries(LOSSES)) {
    it(`throws if its key ${title}`, async () => {
      expect(await rejectionOf(using(lose))).to.be.an.instanceOf(ExecutionError);
    });
  }

  it('leaves nothing in memory after it has lost its lock', async () => {
    const redlock = new Redlock([link]);
    const loseAll = async (round: number): Promise<number> => {
      const sections = Array.from({length: 500}, (_, index) =>
        machine.run(() =>
          redlock.using([`${round}:${index}`], DURATION_MS, () => machine.sleep(1000)),
        ),
      );
      const ended = Promise.allSettled(sections);
      await nodes.clock.advance(500);
      await nodes.clock.until(block(DURATION_MS));
      await nodes.clock.until(ended);
      await redis.send('FLUSHALL', []);
      return nodes.clock.until(usedBytes());
    };
    await loseAll(0);
    const before = await loseAll(1);

    await loseAll(2);

    expect((await loseAll(3)) - before).to.be.below(1e6);
  });

  it('throws if its key has expired, although an override of `release` swallows errors', async () => {
    const redlock = new Redlock([link]);
    const release = redlock.release.bind(redlock);
    redlock.release = (lock) => release(lock).catch(() => ({attempts: []}));

    const section = machine.run(() =>
      redlock.using(['a'], DURATION_MS, () => block(DURATION_MS + 10)),
    );

    expect(await nodes.clock.until(rejectionOf(section))).to.be.an.instanceOf(ExecutionError);
  });

  for (const blockMs of [0, 450, 700, 900, 4000]) {
    it(`is told to stop before its key expires, in an outage with blocks of ${blockMs} ms`, async () => {
      let leftMs: unknown;
      const section = using(async (signal) => {
        redis.pause();
        const expiresAt = Date.now() + DURATION_MS - 1;
        while (!signal.aborted) {
          if (Date.now() + blockMs < expiresAt || blockMs < 1000) await block(blockMs);
          await machine.sleep(5);
        }
        leftMs = expiresAt - Date.now();
      });

      await rejectionOf(section);

      expect(leftMs).to.be.above(0);
    });
  }
});
