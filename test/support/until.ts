import timers from 'node:timers/promises';

// Saved when this module loads, because a virtual clock replaces the function.
const {setTimeout: sleep} = timers;

/** The pause grows with the wait, because a long wait would otherwise keep the processor busy. */
const pauseAfter = (waitedMs: number): number => Math.min(Math.max(waitedMs / 20, 5), 40);

/** A poll that takes longer than this was held up by the machine, so the rest does not count. */
const MAX_POLL_MS = 500;

/**
 * Polls until a condition is true. Rejects after `timeoutMs`, with the last error of the condition
 * as the cause. The default is below the default TTL, so that a test which waits for a release does
 * not pass because the lock has expired.
 */
export async function until(
  condition: () => boolean | Promise<boolean>,
  timeoutMs = 8000,
): Promise<void> {
  let waitedMs = 0;
  let polledAt = performance.now();
  for (;;) {
    let cause: unknown;
    try {
      if (await condition()) return;
    } catch (error) {
      cause = error;
    }
    const now = performance.now();
    waitedMs += Math.min(now - polledAt, MAX_POLL_MS);
    polledAt = now;
    if (waitedMs > timeoutMs) {
      throw new Error(`Not within ${timeoutMs} ms: ${condition.toString()}`, {cause});
    }
    await sleep(pauseAfter(waitedMs));
  }
}
