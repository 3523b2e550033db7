import type {Lock as HeldLock} from '../index.js';
import type {ExecutionResult, ExecutionStats} from './errors.js';

/** What a lock needs of its `Redlock`. */
export interface LockOwner {
  release(lock: Lock): Promise<ExecutionResult>;
  extend(lock: Lock, duration: number): Promise<Lock>;
}

/** A lock as redlock 5 returns it. */
export class Lock {
  /** @internal */
  held: HeldLock | undefined;
  readonly #expiration: number;

  /** Creates a handle for a lock that another process has acquired, from that lock's `value`. */
  constructor(
    readonly redlock: LockOwner,
    readonly resources: string[],
    /** The string by which Redis knows the owner. */
    readonly value: string,
    readonly attempts: readonly Promise<ExecutionStats>[],
    expiration: number,
  ) {
    this.#expiration = expiration;
  }

  /**
   * Until when the lock is held if nobody extends it, as a timestamp like `Date.now()`. It is 0 if
   * the lock is not held any more.
   */
  get expiration(): number {
    if (this.held === undefined) return this.#expiration;
    return this.held.isHeld ? Math.floor(Date.now() + this.held.remainingMs) : 0;
  }

  /** Releases the lock. @throws what {@link Redlock.release} throws. */
  release(): Promise<ExecutionResult> {
    return this.redlock.release(this);
  }

  /** Extends the lock. @throws what {@link Redlock.extend} throws. */
  extend(duration: number): Promise<Lock> {
    return this.redlock.extend(this, duration);
  }
}
