// A wait type says what a waiter waits for, and so what a release does for it. The scripts store it
// in the waiter's entry; the other half is lua/include/protocol/entry.lua.
//
//   g                  a letter of WAIT_FOR
//   g?                 the same, but the node might not see the waiter's subscription
//   g 10000 16 5123    the lock, with its TTL, the number of fencing tokens, and the request's time
//   g@07c37dfe lock:a  a letter, and where the waiter listens on a Cluster (see shard-channel.ts)
//   >4000 g            any of these, from a waiter that has a place; only the `g` is stored

export const WAIT_FOR = {
  /** A release sets the lock to the token of the waiter. */
  lock: 'g',
  /** A release adds the waiter to the readers. */
  permit: 'p',
  /** A release only wakes the waiter, which then requests the lock. Later waiters keep waiting. */
  turn: 'n',
  /**
   * A release wakes the waiter and goes on to the next one. Such a waiter holds up no other caller.
   */
  change: 'w',
} as const;

export type WaitType = (typeof WAIT_FOR)[keyof typeof WAIT_FOR];

/**
 * Returns the wait type of a waiter whose subscription the node might not see. Without the `?`, a
 * script takes a waiter for gone when a notification to that waiter has no receiver.
 */
export const unseenWaitType = (waitType: WaitType): string => `${waitType}?`;

/**
 * Returns the wait type for a lock that a release can grant without another request of the waiter.
 */
export const completeWaitType = (ttlMs: string, holders: number, requestedAt: number): string =>
  `${WAIT_FOR.lock} ${ttlMs} ${holders} ${Math.floor(requestedAt)}`;

/**
 * Returns the wait type of a waiter that has a place in the wait queue. If a flush has removed that
 * queue, the lock stays closed for `closeMs`, as lua/include/queue/after-flush.lua explains.
 */
export const repeatedWaitType = (waitType: string, closeMs: number): string =>
  `>${closeMs} ${waitType}`;
