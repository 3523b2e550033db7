// Finds the servers of a Cluster, and a name for a lock on each of its masters.

import slotOf from 'cluster-key-slot';

import {parseAddress} from '../../../redis/clients/shared/address.js';
import type {Connection} from '../../redis/connection.js';
import {textOf, type RedisUrl} from '../../redis/url.js';
import type {ClusterFacts} from '../facts.js';
import {ask, type Member, type Visits} from './visits.js';

/** Some hash slots, with their master and its replicas. */
export interface SlotRange {
  readonly first: number;
  readonly last: number;
  readonly master: Member;
  readonly replicas: readonly Member[];
  /** The ids of these servers. */
  readonly ids: readonly string[];
}

/** So many names reach even a master with a single slot, in all but 1 of 400 checks. */
const MAX_TRIED_NAMES = 100_000;

const SLOTS = 16_384;

interface ListedServer {
  readonly id: string;
  readonly address: string;
  readonly flags: readonly string[];
}

/** What one server says about its Cluster. */
interface View {
  readonly ranges: readonly SlotRange[];
  /** All servers, including failed replicas; empty if the server has refused to list them. */
  readonly listed: readonly ListedServer[];
}

interface Cluster {
  /** Undefined if no server has told its slots. */
  readonly facts: ClusterFacts | undefined;
  /** The masters and the replicas, some of them several times. */
  readonly members: readonly Member[];
  readonly ranges: readonly SlotRange[];
}

/** Asks at each address of the URL, because a client believes whichever server it reaches first. */
export async function readCluster(visits: Visits, url: RedisUrl): Promise<Cluster> {
  const all = await visits.toEntrances({...url, isCluster: false}, readView);
  // A server that was removed from its Cluster knows no slots, and grants no locks.
  const views = all.filter(({ranges}) => ranges.length > 0);
  const ranges = views.flatMap((view) => view.ranges);
  const members = ranges.flatMap(({master, replicas}) => [master].concat(replicas));
  // The ranges include failed masters, but lack the replicas that have failed or are still empty.
  const inRanges = new Set(ranges.flatMap(({ids}) => ids));
  for (const {id, address, flags} of views.flatMap(({listed}) => listed)) {
    // With `fail?`, only one server suspects a failure, so clients go on using the ranges.
    const isSuspect = flags.includes('fail?') || flags.includes('noaddr');
    if (flags.includes('fail') || (isSuspect && !inRanges.has(id))) {
      visits.leaveOut(address, 'the Cluster lists this server as failed');
    } else if (flags.includes('slave') && !inRanges.has(id)) {
      members.push(parseAddress(address));
    }
  }
  return {facts: all.length > 0 ? factsOf(views) : undefined, ranges, members};
}

function factsOf(views: readonly View[]): ClusterFacts {
  const [first, ...others] = views.map(idsIn).filter(({size}) => size > 0);
  const holes = views.map(
    ({ranges}) => mastersBySlot(ranges).filter((each) => each === undefined).length,
  );
  return {
    isSplit: others.some((ids) => [...ids].every((id) => first?.has(id) === false)),
    slotsWithoutMaster: views.length === 0 ? SLOTS : Math.max(...holes),
  };
}

const idsIn = ({ranges, listed}: View): ReadonlySet<string> =>
  new Set([...ranges.flatMap(({ids}) => ids), ...listed.map(({id}) => id)]);

async function readView(connection: Connection, url: RedisUrl): Promise<View> {
  const ranges = await readSlots(connection, url);
  // Each line begins like `07c3… 10.0.0.1:6379@16379 slave,fail`.
  const list = String(await ask(connection, 'CLUSTER', 'NODES').catch(() => ''));
  const lines = list.matchAll(/^(\w+) ([^\s@]+)(?:@\S*)? (\S+)/gm);
  const listed = Array.from(lines, ([, id = '', address = '', flags = '']) => ({
    id,
    address,
    flags: flags.split(','),
  }));
  return {ranges, listed};
}

/** Rejects if the reply has another form. */
async function readSlots(
  connection: Connection,
  {hosts, serverName}: RedisUrl,
): Promise<SlotRange[]> {
  const endpointOf = (server: unknown): Member => {
    const [host, port] = listOf(server);
    if (typeof host === 'string' && host !== '') return {host, port: Number(port)};
    // A server without a host is on the host that has replied.
    return {host: hosts[0]?.host ?? '', port: Number(port), ...(serverName && {serverName})};
  };
  return listOf(await ask(connection, 'CLUSTER', 'SLOTS')).map((range) => {
    const [first, last, master, ...replicas] = listOf(range);
    return {
      first: Number(first),
      last: Number(last),
      master: endpointOf(master),
      replicas: replicas.map(endpointOf),
      ids: [master, ...replicas]
        .map((server) => listOf(server)[2])
        .filter((id) => typeof id === 'string'),
    };
  });
}

function listOf(reply: unknown): readonly unknown[] {
  if (Array.isArray(reply)) return reply;
  throw new Error('the reply to CLUSTER SLOTS has an unknown form');
}

function mastersBySlot(ranges: readonly SlotRange[]): readonly (string | undefined)[] {
  const masters = Array.from<string | undefined>({length: SLOTS});
  for (const {first, last, master} of ranges) masters.fill(textOf(master), first, last + 1);
  return masters;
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
  const masterOfSlot = mastersBySlot(ranges);
  const masterCount = new Set(masterOfSlot).size;
  const names = new Map<string | undefined, string>();
  for (let index = 0; index < MAX_TRIED_NAMES && names.size < masterCount; index += 1) {
    const name = `${stem}:${index}`;
    names.set(masterOfSlot[slotOf(keyPrefix + name)], name);
  }
  return [...names.values()];
}
