// Emits the warnings of the library. A runtime without `process.emitWarning` gets them on its console.

import {usableProcess} from './platform.ts';

const warned = new Set<string>();

const MAX_WARNED = 1000;

/** Emits a warning, once for each message. */
export function warnOnce(message: string, code: string, detail?: string): void {
  if (warned.has(message)) return;
  // The set is bounded, because a message can contain a name of the application, and there can be
  // any number of names.
  if (warned.size >= MAX_WARNED) warned.clear();
  warned.add(message);
  warn(message, code, detail);
}

/** Emits a warning. */
export function warn(message: string, code: string, detail?: string): void {
  if (usableProcess?.emitWarning === undefined)
    console.warn(`${code}: ${message}\n${detail ?? ''}`.trimEnd());
  else process.emitWarning(message, {code, ...(detail !== undefined && {detail})});
}
