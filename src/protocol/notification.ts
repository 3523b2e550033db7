// What the scripts publish to a process. The other half is lua/include/protocol/notification.lua.
//
//   wake <token>                                         request the lock again
//   granted <lastFence> <holders> <requestedAt> <token>  the waiter holds the lock already
//   wake stop <token>                                    a thief asks the holder to stop
//   revoked <token>                                      the lock was released by force
//   stolen <token>                                       the lock has a new owner
//   stored <resource>                                    `once` has stored a result
//
// The token or resource comes last because it may contain spaces. A notification may be lost, late
// or repeated. It only saves time, and no guarantee depends on its arrival.

/** A lock that Redis has given to a token. */
export interface Grant {
  /** The grant includes `holders` fencing tokens, which end with this one. */
  readonly lastFence: number;
  readonly holders: number;
  /** When the process sent the request that was granted, on its own clock. */
  readonly requestedAt: number;
}

export type Notification =
  | {readonly kind: 'wake' | 'stop' | 'revoked' | 'stolen'; readonly token: string}
  | {readonly kind: 'granted'; readonly token: string; readonly grant: Grant}
  | {readonly kind: 'stored'; readonly resource: string};

export const channelOf = (processId: string): string => `holdfast:${processId}`;

const STOP = 'wake stop ';
const GRANTED = /^granted (\d+) (\d+) (\d+) (.*)$/s;

/** Returns undefined for a message that this version does not know. */
export function parseNotification(message: string): Notification | undefined {
  const space = message.indexOf(' ');
  if (space === -1) return undefined;
  const kind = message.slice(0, space);
  const rest = message.slice(space + 1);
  if (message.startsWith(STOP)) return {kind: 'stop', token: message.slice(STOP.length)};
  if (kind === 'wake' || kind === 'revoked' || kind === 'stolen') return {kind, token: rest};
  if (kind === 'stored') return {kind, resource: rest};

  const [, lastFence, holders, requestedAt, token] = GRANTED.exec(message) ?? [];
  if (token === undefined) return undefined;
  const grant = {
    lastFence: Number(lastFence),
    holders: Number(holders),
    requestedAt: Number(requestedAt),
  };
  return {kind: 'granted', token, grant};
}
