// The errors of the locker advise options and calls of `Locker`, which a `Redlock` lacks. This file
// rewords that advice. A test checks that each phrase still occurs in the locker's messages.

import {QuorumError} from '../index.ts';

/** Pairs of a phrase of the locker and what takes its place. */
export const REWORDINGS: readonly (readonly [phrase: string, replacement: string])[] = [
  // How long a caller waits.
  ['`timeoutMs`', '`retryCount`'],
  ['choose a longer timeout', 'raise `retryCount`'],
  [', and that the timeout leaves it enough time to reply', ' and replies quickly'],

  // How long a lock lasts.
  ['a longer TTL', 'a longer `duration`'],
  [
    'raise `ttlMs`, or remove `keepAlive: false`',
    'raise `duration`, or let `using` extend the lock',
  ],
  [
    '`keepAlive: "worker"` helps with a blocked event loop',
    'raise `duration`, or move the work that blocks to a worker thread',
  ],

  // The names of the locks are their keys.
  [', or move all locks to another key prefix', ''],
  ['move them to another key prefix', 'give them other names'],
  [
    'move the `keyPrefix` of the client to the locker',
    'remove the `keyPrefix` of the client, and put it before the names of the locks',
  ],
  ['into the `keyPrefix` of the locker, or before', 'before'],
  ['into the `keyPrefix` of the locker', 'before the names of the locks'],

  // The calls of a locker.
  ['new Locker(new Redis(url))', 'new Redlock([new Redis(url)])'],
  ['Expected `nodes`', 'Expected `clients`'],
  ['only after `locker.close()`', 'only after the last release'],
  [', or nest two calls of `locker.using` with `reentrant: true`', ''],
  ['. `lock.guard` writes to the Redis of the locks, so its data must move too', ''],
  [', and `lock.guard` only takes commands that a script may run', ''],
  ['. The user also needs the keys of `lock.guard`', ''],
];

const reworded = (text: string): string =>
  REWORDINGS.reduce(
    (result, [phrase, replacement]) => result.replaceAll(phrase, replacement),
    text,
  );

/** Changes the advice in an error of the locker, and in its causes. */
export function rewordAdvice(error: unknown): void {
  if (!(error instanceof Error)) return;
  const message = reworded(error.message);
  // Logs print the stack, which begins with the message.
  if (message !== error.message)
    Object.assign(error, {message, stack: reworded(error.stack ?? '')});

  if (error instanceof QuorumError) for (const each of error.nodeErrors) rewordAdvice(each);
  else if (error.cause instanceof QuorumError) rewordAdvice(error.cause);
}
