import type {EventEmitter} from 'node:events';

/** Returns how many listeners a client has, for all events together. */
export const listenersOf = (client: EventEmitter): number =>
  client.eventNames().reduce((sum, event) => sum + client.listenerCount(event), 0);
