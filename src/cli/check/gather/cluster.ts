// Finds the servers of a Cluster, and a name for a lock on each of its masters.

import slotOf from 'cluster-key-slot';

import type {Connection} from '../../redis/connection.js';
import {textOf, type Endpoint, type RedisUrl} from '../../redis/url.js';
import {ask} from './visits.js';

/** Some hash slots, with their master and its replicas. */
export interface SlotRange {
  readonly first: number;
  readonly last: number;
  readonly master: Endpoint;
  readonly replicas: readonly Endpoint[];
}

/** So many names reach even a master with a single slot, in all but 1 of 400 checks. */
const MAX_TRIED_NAMES = 100_000;

/** Rejects if the reply has another form. */
export async function readSlots(connection: Connection, {hosts}: RedisUrl): Promise<SlotRange[]> {
  const endpointOf = (server: unknown): Endpoint => {
    const [host, port] = listOf(server);
    // A server without a host is on the host that has replied.
    const isNamed = typeof host === 'string' && host !== '';
    return {host: isNamed ? host : (hosts[0]?.host ?? ''), port: Number(port)};
  };
  return listOf(await ask(connection, 'CLUSTER', 'SLOTS')).map((range) => {
    const [first, last, master, ...replicas] = listOf(range);
    return {
      first: Number(first),
      last: Number(last),
      master: endpointOf(master),
      replicas: replicas.map(endpointOf),
    };
  });
}

function listOf(reply: unknown): readonly unknown[] {
  if (Array.isArray(reply)) return reply;
  throw new Error('the reply to CLUSTER SLOTS has an unknown form');
}

/**
 * Returns a name for each master that can get a lock with this prefix. If the prefix has a hash tag,
 * there is only one such master. Each name begins with `stem`.
 */
export function namesOnMasters(
  ranges: readonly SlotRange[],
  keyPrefix: string,
  stem: string,
): readonly string[] {
  const masterOfSlot = Array.from<string | undefined>({length: 16_384});
  for (const {first, last, master} of ranges) masterOfSlot.fill(textOf(master), first, last + 1);

  const masterCount = new Set(masterOfSlot).size;
  const names = new Map<string | undefined, string>();
  for (let index = 0; index < MAX_TRIED_NAMES && names.size < masterCount; index += 1) {
    const name = `${stem}:${index}`;
    names.set(masterOfSlot[slotOf(keyPrefix + name)], name);
  }
  return [...names.values()];
}
