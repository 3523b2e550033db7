// Conversations in which the newest message wins, whichever process it reaches.
import type {Locker} from 'holdfast';
import type {Redis} from 'ioredis';

export interface Turn {
  readonly prompt: string;
  answer: string;
}

const KEEP_MS = 24 * 60 * 60 * 1000;

export class Conversations {
  readonly #locker: Locker;
  /** Stands in for your database. */
  readonly #redis: Redis;

  constructor(locker: Locker, redis: Redis) {
    this.#locker = locker;
    this.#redis = redis;
  }

  /**
   * Cancels the running answer, and waits until that is saved. Then calls `answer`, which has to fill
   * `turn`, and to stop when `cancel` aborts. `gone` aborts when the client has left.
   */
  async add(
    id: string,
    turn: Turn,
    gone: AbortSignal,
    answer: (cancel: AbortSignal) => Promise<unknown>,
  ): Promise<void> {
    const lock = await this.#locker.steal(keyOf(id), {signal: gone});
    try {
      await answer(lock.signal).catch((error: unknown) => {
        if (!lock.signal.aborted && !gone.aborted) throw error;
      });
      // A cancelled answer still has its lock, so the next answer finds it saved.
      await lock.guard.run([
        ['RPUSH', keyOf(id), JSON.stringify(turn)],
        ['PEXPIRE', keyOf(id), KEEP_MS],
      ]);
    } finally {
      await lock.release();
    }
  }

  /** The Stop button. Resolves when the running answer has ended and is saved. */
  async stop(id: string, gone: AbortSignal): Promise<void> {
    const lock = await this.#locker.steal(keyOf(id), {signal: gone});
    await lock.release();
  }

  async turns(id: string): Promise<Turn[]> {
    const turns = await this.#redis.lrange(keyOf(id), 0, -1);
    return turns.map((turn) => JSON.parse(turn));
  }
}

/** The name of the lock, and the key of the turns. On a Cluster, the braces keep them together. */
const keyOf = (id: string): string => `{conversation:${encodeURIComponent(id)}}`;
