// The locks that this process has recently found busy. To keep free locks cheap, a server that is
// less than half full is asked for evictions only once a second. But a burst of writes can evict a
// held lock within that second, and a caller that keeps asking would then get that lock at once. So
// a request for a lock that was busy always looks for evictions.

/** A lock is remembered for at least this long, unless `MAX_LOCKS` other locks are found busy. */
const REMEMBER_MS = 10_000;
const MAX_LOCKS = 5000;

export class BusyLocks {
  #recent = new Set<string>();
  #recentSince = -Infinity;
  /** The previous value of `#recent`. Its locks are forgotten together, which needs no timer. */
  #older = new Set<string>();

  add(lockKeys: readonly string[], now: number): void {
    this.#forgetOld(now);
    for (const lockKey of lockKeys) this.#recent.add(lockKey);
  }

  /** Whether an argument of a script call is the key of such a lock. */
  areNamedIn(args: readonly string[], now: number): boolean {
    if (this.#recent.size + this.#older.size === 0) return false;
    this.#forgetOld(now);
    return args.some((arg) => this.#recent.has(arg) || this.#older.has(arg));
  }

  #forgetOld(now: number): void {
    if (now - this.#recentSince < REMEMBER_MS && this.#recent.size < MAX_LOCKS) return;
    this.#older = this.#recent;
    this.#recent = new Set();
    this.#recentSince = now;
  }
}
