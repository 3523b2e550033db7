// What a locker and its scripts tell each other about restarts and failovers. The other half is
// lua/include/recovery, and redis/node/recovery/master-check.ts explains the design.
//
// The last argument of each script that grants, renews or passes on a lock names the masters that
// the locker expects:
//
//   3f1c09ab77e29d04c1b5                  the master with this ID; several IDs follow each other
//   3f1c09ab77e29d04c1b5table: 0x5581f0   the same, with the Lua address of that master
//   settled                               a master that was not promoted, and has run for 10 s
//   any                                   any server, because this one does not say who it is
//   (empty)                               no master, because all are in their pause
//
// A script needs INFO to learn the ID of its server, which costs a third of a free lock. The Lua
// address is `tostring(redis)`, the place of a table in the server's memory. That place differs
// from process to process, so a script that finds its own address skips INFO.

import {isError} from '../common/is-error.js';

export const ANY_MASTER = 'any';
export const SETTLED_MASTER = 'settled';

/** Returns the ID of the master that has refused a script as unexpected; otherwise undefined. */
export const unexpectedMasterIn = (error: unknown): string | undefined =>
  isError(error) ? /\bUNEXPECTED master (\w+)/.exec(error.message)?.[1] : undefined;

/** What a master says of itself. */
export interface Introduction {
  readonly id: string;
  readonly luaAddress: string;
  /** For how long its process has run at least. */
  readonly ranMs: number;
  /** When it has taken over at the latest, on its own clock; 0 without a sign of a predecessor. */
  readonly since: number;
  /** How long ago that was. */
  readonly sinceAgoMs: number;
}

/** Why a server has not introduced itself. `forbidden` means that the user must not run INFO. */
export type NoIntroduction = 'replica' | 'forbidden' | 'anonymous';

/** Reads the reply of meet-master.lua. */
export function parseIntroduction(reply: readonly unknown[]): Introduction | NoIntroduction {
  const [kind, id = '', luaAddress = '', ranMs, since, now] = reply.map(String);
  if (kind !== 'master') return kind === 'replica' || kind === 'forbidden' ? kind : 'anonymous';
  const sinceAgoMs = Number(now) - Number(since);
  return {id, luaAddress, ranMs: Number(ranMs), since: Number(since), sinceAgoMs};
}
