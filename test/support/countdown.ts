/**
 * Call this before a key gets a TTL. The returned function gives the range in which the key's
 * remaining time must lie, however long the test has taken by then.
 */
export function countdown(ttlMs: number): () => [least: number, most: number] {
  const startedAt = performance.now();
  // The clock of a server in a container can differ a little from the clock of this process.
  const toleranceMs = 100;
  return () => [ttlMs - (performance.now() - startedAt) - toleranceMs, ttlMs];
}
