// Writes the record of a job's last run, which is a string beside the lock. The other half is
// lua/job/claim-window.lua.
//
//   {lock:report}:last-run    1893466800504 1b9d6bcd-bbfd-4b2d-9b5d-ab8dfbbd4bed
//
// The number is the time of the call on its caller's clock, plus `EARLY_MS`. It is not the start of
// the window, so that machines agree while a deployment changes `windowMs`. By the UUID, a request
// that is sent twice knows its own record. Readers ignore what follows the UUID.
//
// The promise: a window belongs to a call only after a quorum of nodes has stored that call's
// record, and a node stores at most one record for a window. Nothing is written after the run, so
// no way in which a run can end leads to a second run.

import {NodeError, QuorumError} from '../errors.js';
import {askNodes, haveReplied} from '../lease/ask-nodes.js';
import type {Quorum} from '../lease/quorum.js';
import type {Job} from '../options/job.js';
import {lastRunKey} from '../protocol/keys.js';
import {claimWindow} from '../redis/scripts.generated.js';

// Schedulers can fire a little early, and such a call must not count for the window before. Half a
// second puts the border between two whole seconds, where no scheduler fires.
const EARLY_MS = 500;

// The record outlives its window by this much, for machines whose clocks are behind. A longer time
// would let the record of a clock that is far ahead stop the job for longer.
const MAX_BEHIND_MS = 3_600_000;

/** What a call of `runIfDue` stores in Redis to claim its window. */
export interface RunRecord {
  readonly name: string;
  readonly time: number;
  readonly id: string;
  readonly windowStart: number;
  readonly ttlMs: number;
}

export class RunRecords {
  readonly #quorum: Quorum;
  readonly #wallClock: () => number;

  constructor(quorum: Quorum, wallClock: () => number) {
    this.#quorum = quorum;
    this.#wallClock = wallClock;
  }

  /** Returns the record for a call that is made now. */
  create({name, windowMs}: Job): RunRecord {
    const time = Math.floor(this.#wallClock()) + EARLY_MS;
    return {
      name,
      time,
      id: crypto.randomUUID(),
      windowStart: time - (time % windowMs),
      ttlMs: windowMs + MAX_BEHIND_MS,
    };
  }

  /**
   * Stores a record, unless its window or a later one has had a run. Resolves to whether the window
   * belongs to the record. It is harmless to call this again with the same record.
   *
   * @param ended aborts when the caller no longer needs the answer.
   * @throws {QuorumError} when too few nodes have replied within `leftMs`.
   */
  async claim(record: RunRecord, leftMs: number, ended: AbortSignal): Promise<boolean> {
    const {nodes, needed, keyPrefix} = this.#quorum;
    const {name, time, id, windowStart, ttlMs} = record;
    const replies = await askNodes(nodes, needed, {
      script: claimWindow,
      keys: [lastRunKey(keyPrefix + name)],
      args: [`${time} ${id}`, String(windowStart), String(ttlMs)],
      isReplicated: true,
      timeoutMs: this.#quorum.patienceMs(Math.max(1, Math.ceil(leftMs))),
      isAnswered: (soFar) => haveReplied(soFar, needed),
      graceMs: (tookMs) => tookMs,
      closing: ended,
    });
    if (!haveReplied(replies, needed)) {
      const errors = replies.filter((reply) => reply instanceof NodeError);
      throw new QuorumError([name], 'Could not record a run beside', errors, nodes.size);
    }
    const stored = replies.filter((reply) => !(reply instanceof NodeError) && reply.length === 0);
    return stored.length >= needed;
  }
}
