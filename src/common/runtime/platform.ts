// What differs between Node.js and runtimes that lack its modules and globals, such as edge
// functions.

import type * as asyncHooks from 'node:async_hooks';
import type * as crypto from 'node:crypto';
import type * as diagnosticsChannel from 'node:diagnostics_channel';
import type * as dns from 'node:dns';
import type {EventEmitter} from 'node:events';
import type * as inspector from 'node:inspector';
import type * as os from 'node:os';
import type * as nodeProcessModule from 'node:process';
import type * as util from 'node:util';
import type * as workerThreads from 'node:worker_threads';

interface Modules {
  readonly async_hooks: typeof asyncHooks;
  readonly crypto: typeof crypto;
  readonly diagnostics_channel: typeof diagnosticsChannel;
  readonly dns: typeof dns;
  readonly events: typeof EventEmitter;
  readonly inspector: typeof inspector;
  readonly os: typeof os;
  readonly process: typeof nodeProcessModule;
  readonly util: typeof util;
  readonly worker_threads: typeof workerThreads;
}

// In the Edge runtime of Next.js and Vercel, `setImmediate` and the functions of `process` exist,
// but throw. Its global `EdgeRuntime` is a string. Supabase, where those functions work, has an
// object of the same name.
export const isNextEdge: boolean = typeof Reflect.get(globalThis, 'EdgeRuntime') === 'string';

/** The name that the runtime gives itself, such as `Node.js/26` or `Bun/1.5.0`. */
export const userAgent: string | undefined = Object(Reflect.get(globalThis, 'navigator')).userAgent;

/** Whether this is the runtime of Cloudflare Workers. */
export const isWorkerd: boolean = userAgent === 'Cloudflare-Workers';

/** The global `process`, in a runtime where its functions can be called. */
export const usableProcess: Partial<NodeJS.Process> | undefined = isNextEdge
  ? undefined
  : globalThis.process;

/**
 * Returns a module of Node.js, or undefined in a runtime that lacks it. A static import would keep
 * the whole package from loading in such a runtime.
 */
export function nodeModule<Name extends keyof Modules>(name: Name): Modules[Name] | undefined {
  return usableProcess?.getBuiltinModule?.(name);
}

/** Returns undefined in a runtime that has no host name, or forbids reading it as Deno can. */
export function hostName(): string | undefined {
  try {
    return nodeModule('os')?.hostname();
  } catch {
    return undefined;
  }
}

/**
 * Returns a controller whose signal may have any number of listeners. By default, Node.js warns of
 * a memory leak above ten.
 */
export function newController(): AbortController {
  const controller = new AbortController();
  try {
    nodeModule('events')?.setMaxListeners(0, controller.signal);
  } catch {
    // jsdom and happy-dom bring their own signals, which `setMaxListeners` refuses. These signals
    // have no limit on listeners anyway.
  }
  return controller;
}

/** Removes all listeners from a signal, including those that Node.js has added. */
export function removeAbortListeners(signal: AbortSignal): void {
  try {
    for (const listener of nodeModule('events')?.getEventListeners(signal, 'abort') ?? []) {
      signal.removeEventListener('abort', listener);
    }
  } catch {
    // `getEventListeners` refuses the signals of jsdom and happy-dom.
  }
}

/**
 * Ends this process as if nobody had handled the signal. Remove all listeners for the signal first.
 */
export function endBySignal(signal: NodeJS.Signals): void {
  process.kill(process.pid, signal);
  // This line is reached only in the first process of a container, which ignores a signal that it
  // sends to itself.
  process.exit(128 + (nodeModule('os')?.constants.signals[signal] ?? 0));
}
