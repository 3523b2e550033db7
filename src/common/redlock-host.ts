// What `holdfast/redlock` needs of a locker beyond the public API.

export const CREATE_FOR_REDLOCK: unique symbol = Symbol('holdfast.createForRedlock');

/** All that redlock 5 knows of a lock. */
export interface NamesAndToken {
  readonly resources: readonly string[];
  readonly token: string;
}

/** Calls for whoever knows the token of a lock. Redis alone decides them. */
export interface CallsByToken<Lock> {
  /**
   * Resolves to the milliseconds for which the caller may rely on the lock.
   *
   * @throws {LockLostError | QuorumError}
   */
  extend(lock: NamesAndToken, ttlMs: number): Promise<number>;
  /**
   * `ttlMs` says how long the lock may still live, and so how long a failed release is repeated.
   *
   * @throws {LockLostError | QuorumError}
   */
  release(lock: NamesAndToken, ttlMs: number): Promise<void>;
  /** Ends a lock of this locker as lost if Redis says that the lock is gone. Never rejects. */
  verify(lock: Lock): Promise<void>;
}

export interface ScopedOptions {
  /** Stands for one `Redlock` object. options/request.ts says what a scope does. */
  readonly scope: object;
  readonly ttlMs: number;
  readonly keepAlive: boolean;
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
}

export interface RedlockHost<Lock> {
  readonly byToken: CallsByToken<Lock>;
  acquire(names: readonly string[], options: ScopedOptions): Promise<Lock>;
  tryAcquire(names: readonly string[], options: ScopedOptions): Promise<Lock | undefined>;
  /** Calls `listener` with the names of each lock that is released or lost. */
  onEnded(listener: (names: readonly string[]) => void): void;
}
