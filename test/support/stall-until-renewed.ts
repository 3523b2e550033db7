import {stall} from './stall.ts';

/** A lock, or the term of a leader. */
interface Renewable {
  readonly remainingMs: number;
}

/** Returns a function that says whether a lock has been renewed or has ended since this call. */
export function watchRenewal(lock: Renewable): () => boolean {
  const validUntil = (): number => performance.now() + lock.remainingMs;
  const before = validUntil();
  // The margin is for the time between the two readings of the clock.
  return () => lock.remainingMs === 0 || validUntil() > before + 300;
}

/**
 * Blocks the event loop until a lock has been renewed or is lost, and returns whether it is held.
 * Only a worker thread can renew a lock meanwhile.
 */
export function stallUntilRenewed(lock: Renewable): boolean {
  const isOver = watchRenewal(lock);
  while (!isOver()) stall(20);
  return lock.remainingMs > 0;
}
