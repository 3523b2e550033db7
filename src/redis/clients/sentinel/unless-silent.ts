import {within} from '../../../common/time/within.ts';

const TICK_MS = 50;

/** A tick that comes later than this was held up by our own process, and counts only this much. */
const MAX_COUNTED_TICK_MS = 200;

/**
 * Runs work of several round trips, and rejects when its server has been silent for `ms`. The work
 * calls `onAnswer` at each answer. A limit for the whole work would give up on a quick server in a
 * busy process, because each round trip takes a turn of the event loop.
 */
export async function unlessSilent<T>(
  ms: number,
  work: (onAnswer: () => void) => Promise<T>,
): Promise<T> {
  let silentMs = 0;
  let countedAt = performance.now();
  const working = work(() => {
    silentMs = 0;
    countedAt = performance.now();
  });
  const settled = Promise.allSettled([working]);
  while (silentMs < ms) {
    if (await within(TICK_MS, settled).catch(() => false)) return working;
    const now = performance.now();
    silentMs += Math.min(now - countedAt, MAX_COUNTED_TICK_MS);
    countedAt = now;
  }
  throw new Error(`no reply for ${ms} ms`);
}
