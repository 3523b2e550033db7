/** What the model checks. */
export type Rule =
  /** No two callers hold a lock at the same time, and no more than the permits of a semaphore. */
  | 'exclusion'
  /** The same for a semaphore whose callers use different numbers of permits. */
  | 'size'
  /** Fencing tokens grow. */
  | 'fence'
  /** A lock is kept until its caller ends it. */
  | 'loss'
  /** After a takeover, a call gets no lock during its pause, and is not told that the lock is busy. */
  | 'pause'
  /** A holder learns that its lock was taken from it. */
  | 'theft'
  /** A holder does not keep its lock for longer than `close` or `resignGraceMs` allows. */
  | 'close'
  /** A lock has the options of its own caller. */
  | 'options'
  /** What a holder announced last is stored. */
  | 'announce'
  /** Guarded commands run once. */
  | 'guard'
  /** Nested sections have the lock of the outer one. */
  | 'reentrant'
  /** `locker.current` returns the lock of the section around the caller, and no other. */
  | 'current'
  /** The end of an `await using` block aborts the signal of its lock. */
  | 'signal'
  /** A section or a block whose lock was lost throws, whatever its work has caught. */
  | 'success'
  /** `ifUnavailable` is called only in an outage, and only in place of the work. */
  | 'fallback'
  /** `ifUnavailable` is not called within a second after its server has served the locker. */
  | 'served'
  /** A caller that does not wait is refused only if somebody else holds the lock. */
  | 'busy'
  /** A lock for which somebody waits is not left unused. */
  | 'unused'
  /** Without a fault, a call ends within its timeout, and soon after its signal. */
  | 'timeout'
  /** No call outlives its deadline, not counting the time in which its process was paused. */
  | 'deadline'
  /** Each lock has the events that are promised, once and in order. */
  | 'events'
  /** Who looks at a lock sees its holders. */
  | 'inspect'
  /** What describes a holder, a waiter or a leader does not fade with age. */
  | 'description'
  /** Work runs once for all who want its result. */
  | 'once'
  /** A tick has at most one run, and a call says whether it has run or another run has failed. */
  | 'job'
  /** No more calls start than a rate limit allows. */
  | 'rate'
  /** A call that does not wait starts if the rate limit allows it. */
  | 'start'
  /** Nodes that reply don't count as failed. */
  | 'outage'
  /** A call throws only what it promises, and `HoldfastError.find` finds that error. */
  | 'error'
  /** No rejection is left unhandled. */
  | 'rejection'
  /** No lock, waiter or reader stays in Redis. */
  | 'left behind'
  /** No timer stays after the lockers are closed. */
  | 'timers'
  /** Every call ends. */
  | 'stuck';

export interface Violation {
  readonly rule: Rule;
  readonly text: string;
}
