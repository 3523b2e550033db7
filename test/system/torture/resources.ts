// What the processes of a run compete for.

/** The names of exclusive locks, which every library has. */
export const LOCKS: readonly string[] = ['one', 'two'];

/** The name of a semaphore. */
export const PERMITS = 'permits';

/** The name of an election. */
export const LEADER = 'leader';

/** How many processes may hold a resource at the same time. */
export const capacityOf = (resource: string): number => (resource === PERMITS ? 2 : 1);

/** How long a process waits for a resource after all faults. Each other process can come first. */
export const lastTimeoutMs = (ttlMs: number): number => Math.max(12_000, 8 * ttlMs);
