// A thief is an ordinary waiter whose token puts it ahead of the other waiters, so nothing here can
// give a lock two holders, or skip a recovery pause. This file has what a thief does besides waiting:
//
//   each time it renews its place   It asks the holder to stop, because a notification can be lost.
//                                   The same script forces out a holder that has had `graceMs`.
//   when it has got the lock        It finds out whether the next thief is waiting already.
//
// A thief that was silent can find that a newer thief has had its turn meanwhile. It then throws,
// because the newest caller must win; see lua/include/steal/thieves.lua.

import {Deadline} from '../common/time/deadline.ts';
import {LockLostError, QuorumError} from '../errors.ts';
import {askNodes, errorsIn, type Question, haveReplied} from '../lease/ask-nodes.ts';
import type {Lease} from '../lease/lease.ts';
import type {Quorum} from '../lease/quorum.ts';
import type {Retries} from '../lease/retries.ts';
import {waitingThief} from '../modes/exclusive.ts';
import type {Request, WaitingThief} from '../options/request.ts';
import {fenceKey, queueKey, readersKey, thievesKey} from '../protocol/keys.ts';
import {isYes, REPLY} from '../protocol/replies.ts';
import {askToStop, takeTurn} from '../redis/scripts.generated.ts';
import type {Acquirer} from './acquirer.ts';
import {releaseUnused, type Acquired} from './pending-call.ts';

export interface ThiefOptions {
  readonly quorum: Quorum;
  readonly retries: Retries;
  readonly acquirer: Acquirer;
  readonly resource: string;
  readonly graceMs: number;
}

/** The replies of the nodes that have not failed. Each begins with one of `REPLY`. */
type Answers = readonly (readonly unknown[])[];

const countOf = (answers: Answers, isCounted: (reply: number) => boolean): number =>
  answers.filter(([reply]) => isCounted(Number(reply))).length;

/** One call of `steal` with a grace period. */
export class Thief implements WaitingThief {
  readonly #options: ThiefOptions;
  readonly #lockKey: string;
  /** The token in the wait queue. On several nodes, the lock gets another one. */
  #token = '';

  constructor(options: ThiefOptions) {
    this.#options = options;
    this.#lockKey = options.quorum.keyPrefix + options.resource;
  }

  async acquire(given: Request, startedAt: number, onWait: () => void): Promise<Acquired> {
    const {acquirer, retries} = this.#options;
    // The timeout begins anew each time the holder is asked, so it has to outlast the time between.
    const timeoutMs = Math.max(given.timeoutMs, retries.askOnceMs);
    const maxTimeoutMs = Math.max(given.maxTimeoutMs, timeoutMs);
    const request = {...given, mode: waitingThief, thief: this, timeoutMs, maxTimeoutMs};
    const signals = [request.signal, acquirer.closingFor(request)];

    const acquired = await acquirer.acquire(request, startedAt, onWait);
    try {
      using deadline = new Deadline(Infinity, signals);
      await deadline.limit(this.#takeTurn(acquired.lease, deadline));
      return acquired;
    } catch (error) {
      await releaseUnused(acquired);
      throw error;
    }
  }

  waitsAs(token: string): void {
    this.#token = token;
  }

  async askToStop(
    ended: Question['closing'],
    graceMs: number = this.#options.graceMs,
  ): Promise<number | undefined> {
    const {quorum, retries} = this.#options;
    const key = this.#lockKey;
    const answers = await this.#ask({
      script: askToStop,
      keys: [key, queueKey(key), readersKey(key), fenceKey(key), thievesKey(key)],
      args: [this.#token, graceMs === Infinity ? '' : String(graceMs)],
      timeoutMs: retries.askOnceMs,
      closing: ended,
    });
    if (countOf(answers, isYes) < quorum.needed) return undefined;
    return Math.min(...answers.map(([, graceLeftMs = Infinity]) => Number(graceLeftMs)));
  }

  /** If Redis does not reply in time, the thief keeps the lock: only the order is in doubt. */
  async #takeTurn(lease: Lease, ended: Question['closing']): Promise<void> {
    const {quorum, retries} = this.#options;
    const answers = await this.#ask({
      script: takeTurn,
      keys: [queueKey(this.#lockKey), thievesKey(this.#lockKey)],
      args: [this.#token],
      // Nobody renews the lease yet.
      timeoutMs: Math.min(lease.timing.heartbeatMs, retries.askOnceMs),
      closing: ended,
    });
    if (quorum.overlapsEveryQuorum(countOf(answers, (reply) => reply === REPLY.wanted)))
      lease.theft.wanted();
  }

  /**
   * @throws {LockLostError} if a newer thief has had its turn.
   * @throws {QuorumError} if asking again is of no use. The waiter reports any other trouble.
   */
  async #ask(question: Omit<Question, 'isAnswered' | 'graceMs'>): Promise<Answers> {
    const {quorum, retries, resource} = this.#options;
    const {nodes, needed} = quorum;
    const replies = await askNodes(nodes, needed, {
      ...question,
      timeoutMs: quorum.patienceMs(question.timeoutMs),
      isAnswered: (soFar) => haveReplied(soFar, needed),
      graceMs: () => 0,
    });
    if (!haveReplied(replies, needed)) {
      const errors = errorsIn(replies);
      const error: unknown = new QuorumError([resource], 'Could not steal', errors, nodes.size);
      if (!retries.isTemporary(error)) throw error;
    }

    const answers = replies.filter((reply): reply is Answers[number] => Array.isArray(reply));
    if (countOf(answers, (reply) => reply === REPLY.stolen) < needed) return answers;
    const why = 'a newer call of `steal` has overtaken this one, which never got to hold the lock';
    throw new LockLostError([resource], why, {isStolen: true});
  }
}
