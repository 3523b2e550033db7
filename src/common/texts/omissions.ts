// Web frameworks send the message of an error to the visitor. So hosts, process IDs, labels and
// addresses stand in the fields of an error, and the message omits these details. This file adds the
// details to the message again, for operators.

import {findCause} from '../errors/find-cause.ts';
import {messageOf} from './message-of.ts';

/** A part of a message, and the same part with nothing omitted. */
export interface Omission {
  readonly shown: string;
  readonly full: string;
}

/** A global symbol, because an application can have several copies of holdfast. */
const OMISSIONS = Symbol.for('holdfast.omissions');

export function noteOmissions(error: Error, omissions: readonly Omission[]): void {
  Object.defineProperty(error, OMISSIONS, {value: omissions});
}

/** An error without omissions of its own may quote its cause. */
export function omissionsOf(error: unknown): readonly Omission[] {
  const source = findCause(error, (each) => OMISSIONS in each);
  return source === undefined ? [] : Reflect.get(source, OMISSIONS);
}

/** Returns the whole message of an error, for the command line, warnings, traces and `NODE_DEBUG`. */
export function messageForOperator(error: unknown): string {
  let message = messageOf(error);
  for (const {shown, full} of omissionsOf(error)) message = message.replace(shown, () => full);
  return message;
}
