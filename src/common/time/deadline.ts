import {afterInput, MAX_TIMER_MS} from './timers.ts';

/** Can postpone the end of a timeout, once. */
export interface Grace {
  /** By how much a timeout that ends now is postponed; 0 or less if it is not. */
  readonly graceMs: number;
}

/** What can postpone the end of a timeout. */
interface Postponements {
  /** Can at most double the timeout. */
  readonly grace?: Grace | undefined;
  /** Returns by how much the timeout has grown since it began. It is asked once, at the end. */
  readonly addedMs?: () => number;
}

/**
 * Ends a wait after a timeout, or when one of some signals aborts. Always close it, or its timer
 * and its listeners stay.
 *
 * `AbortSignal.any` and `AbortSignal.timeout` cannot replace this class, because signals are slow
 * to create, and the timer of such a signal does not keep the process alive.
 */
export class Deadline {
  readonly #stops: (() => void)[] = [];
  #timer: NodeJS.Timeout | undefined;
  /**
   * Created only when `signal` is read, because a controller is slow to create and most waiters
   * never need one.
   */
  #controller: AbortController | undefined;
  #reason: {readonly value: unknown} | undefined;
  #isClosed = false;
  #onEnd: ((reason: unknown) => void) | undefined;

  /** `timedOut` returns the reason with which the deadline ends when `ms` is over. */
  constructor(
    ms: number,
    signals: readonly (AbortSignal | undefined)[],
    timedOut?: () => Error,
    postponements?: Postponements,
  ) {
    for (const signal of signals) {
      if (signal?.aborted === true) {
        this.end(signal.reason);
        return;
      }
      if (signal !== undefined) {
        this.#stops.push(onAbort(signal, () => this.end(signal.reason)));
      }
    }
    if (ms !== Infinity || timedOut !== undefined) this.#endAfter(ms, timedOut, postponements);
  }

  /** Says the same as `signal.aborted`, without the cost of creating that signal. */
  get aborted(): boolean {
    return this.#reason !== undefined;
  }

  /** Aborts when the deadline ends, with the same reason. */
  get signal(): AbortSignal {
    this.#controller ??= new AbortController();
    if (this.#reason !== undefined) this.#controller.abort(this.#reason.value);
    return this.#controller.signal;
  }

  /**
   * Sets the function that is called once with the reason when the deadline ends. If the deadline
   * has ended already, the function is called at once.
   */
  set onEnd(callback: (reason: unknown) => void) {
    if (this.#reason === undefined) this.#onEnd = callback;
    else callback(this.#reason.value);
  }

  /** Settles like `promise`, or resolves to undefined if the deadline ends first. Sets `onEnd`. */
  race<T>(promise: Promise<T>): Promise<T | undefined> {
    return new Promise((resolve, reject) => {
      this.onEnd = () => resolve(undefined);
      promise.then(resolve).catch(reject);
    });
  }

  /** Settles like `promise`, or rejects with the reason if the deadline ends first. Sets `onEnd`. */
  limit<T>(promise: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.onEnd = reject;
      promise.then(resolve).catch(reject);
    });
  }

  /** Ends the deadline now, unless it has ended already. */
  end(reason: unknown): void {
    if (this.#reason !== undefined) return;
    this.#reason = {value: reason};
    this.close();
    this.#controller?.abort(reason);
    this.#onEnd?.(reason);
  }

  /** Removes its timer and listeners. */
  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#timer);
    for (const stop of this.#stops) stop();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  /**
   * Sets the timer. It is set even for an endless wait, because it keeps a process alive that has
   * nothing else to do.
   */
  #endAfter(ms: number, timedOut?: () => Error, {grace, addedMs}: Postponements = {}): void {
    this.#timer = setTimeout(
      () => {
        const laterMs = ms > MAX_TIMER_MS ? ms - MAX_TIMER_MS : (addedMs?.() ?? 0);
        const graceMs = Math.min(grace?.graceMs ?? 0, ms);
        if (laterMs > 0) this.#endAfter(laterMs, timedOut, {grace});
        else if (graceMs > 0) this.#endAfter(graceMs, timedOut);
        // Node.js runs timers before it reads sockets. So after a busy turn, the awaited reply may
        // be there but unread, and is given its chance first.
        else afterInput(() => this.#isClosed || this.end(timedOut?.()));
      },
      Math.max(0, Math.min(ms, MAX_TIMER_MS)),
    );
  }
}

/** The callbacks that wait for one signal, behind a single listener. */
interface Listener {
  readonly callbacks: Set<() => void>;
  readonly fire: () => void;
}

const waiting = new WeakMap<AbortSignal, Listener>();

/**
 * Calls back when a signal aborts, until the returned function is called.
 *
 * The signal has a single listener however many wait for it, so thousands of tasks may share it
 * without a warning of Node.js.
 */
export function onAbort(signal: AbortSignal, callback: () => void): () => void {
  const {callbacks, fire} = waiting.get(signal) ?? listen(signal);
  // The wrapper makes a separate entry even if the same function is passed twice.
  const entry = (): void => callback();
  callbacks.add(entry);
  return () => {
    if (!callbacks.delete(entry) || callbacks.size > 0) return;
    signal.removeEventListener('abort', fire);
    waiting.delete(signal);
  };
}

function listen(signal: AbortSignal): Listener {
  const callbacks = new Set<() => void>();
  const fire = (): void => {
    waiting.delete(signal);
    for (const callback of callbacks) callback();
  };
  signal.addEventListener('abort', fire, {once: true});
  const added = {callbacks, fire};
  waiting.set(signal, added);
  return added;
}
