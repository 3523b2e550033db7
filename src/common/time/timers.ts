// Timers and turns of the event loop, in Node.js and in runtimes that lack its globals.

import {isNextEdge, nodeModule, usableProcess} from '../runtime/platform.ts';

/**
 * The longest delay that a timer can hold, about 25 days. A timer with a longer delay fires at
 * once.
 */
export const MAX_TIMER_MS: number = 2 ** 31 - 1;

// `nextTick` and `setImmediate` are captured when the library loads, because the fake timers of a
// test replace them with functions that may never call back. Jest only replaces the `nextTick` of
// its own copy of `process`, so we take the real module.
const nodeProcess = nodeModule('process') ?? usableProcess;
const immediate = isNextEdge ? undefined : globalThis.setImmediate;

/** Calls back at the end of this turn of the event loop, before any timer or socket is served. */
export const afterTurn: (callback: () => void) => void =
  nodeProcess?.nextTick?.bind(nodeProcess) ?? ((callback) => queueMicrotask(callback));

/** Resolves at the end of this turn of the event loop. */
export const endOfTurn = (): Promise<void> => new Promise(afterTurn);

/**
 * The global under which a `VirtualClock` stores its own `setImmediate`, so that `afterInput`
 * follows virtual time.
 */
export const VIRTUAL_IMMEDIATE = 'holdfast:setImmediate';

/** Calls back after Node.js has read the data that is waiting on its sockets. */
export function afterInput(callback: () => void): void {
  const virtual: unknown = Reflect.get(globalThis, VIRTUAL_IMMEDIATE);
  if (typeof virtual === 'function') virtual(callback);
  else if (typeof immediate === 'function') immediate(callback);
  else setTimeout(callback, 0);
}

type Timers = Pick<
  typeof globalThis,
  'setTimeout' | 'clearTimeout' | 'setInterval' | 'clearInterval'
>;

const timersAtLoad: Timers = {setTimeout, clearTimeout, setInterval, clearInterval};

/**
 * Returns the timers for a poll that goes on while a locker is idle. A test that runs all its fake
 * timers would never reach the end of such a poll, so only a `VirtualClock` may replace them.
 */
const idleTimers = (): Timers => (VIRTUAL_IMMEDIATE in globalThis ? globalThis : timersAtLoad);

/** Sets the timeout of an idle poll, which keeps no process alive. Returns what cancels it. */
export function idleTimeout(callback: () => void, ms: number): () => void {
  const {setTimeout: set, clearTimeout: clear} = idleTimers();
  const timer = set(callback, ms);
  unref(timer);
  return () => clear(timer);
}

/** Like `idleTimeout`, but calls back every `ms`. */
export function idleInterval(callback: () => void, ms: number): () => void {
  const {setInterval: set, clearInterval: clear} = idleTimers();
  const timer = set(callback, ms);
  unref(timer);
  return () => clear(timer);
}

/** Keeps a timer from holding the process alive. In edge runtimes a timer is just a number. */
export function unref(timer: NodeJS.Timeout | undefined): void {
  if (typeof timer === 'object') timer.unref();
}

/** Undoes `unref`. */
export function ref(timer: NodeJS.Timeout | undefined): void {
  if (typeof timer === 'object') timer.ref();
}
