import timers from 'node:timers/promises';

// Saved when this module loads, because a virtual clock replaces the function.
const {setTimeout: sleep} = timers;

/** The pause grows with the wait, because a long wait would otherwise keep the processor busy. */
const pauseAfter = (waitedMs: number): number => Math.min(Math.max(waitedMs / 20, 5), 40);

/**
 * Polls until a condition is true. Rejects after `timeoutMs`, with the last error of the condition
 * as the cause. The default is below the default TTL, so that a test which waits for a release does
 * not pass because the lock has expired.
 */
export async function until(
  condition: () => boolean | Promise<boolean>,
  timeoutMs = 8000,
): Promise<void> {
  const startedAt = performance.now();
  let polledAt = startedAt;
  let longestPollMs = 0;
  for (;;) {
    let cause: unknown;
    try {
      if (await condition()) return;
    } catch (error) {
      cause = error;
    }
    const now = performance.now();
    longestPollMs = Math.max(longestPollMs, now - polledAt);
    polledAt = now;
    // The longest poll does not count, because the machine may have been paused during that poll.
    const waitedMs = now - startedAt - longestPollMs;
    if (waitedMs > timeoutMs) {
      throw new Error(`Not within ${timeoutMs} ms: ${condition.toString()}`, {cause});
    }
    await sleep(pauseAfter(waitedMs));
  }
}
