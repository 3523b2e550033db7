// Moves hash slots between the masters of a Cluster, in the steps that `redis-cli --cluster` takes.

import {masterMarkerKey} from '../../../src/protocol/keys.ts';
import type {Address} from '../clients/place.ts';
import {slotOf} from '../slot-of.ts';
import {until} from '../until.ts';
import {call} from './group.ts';

export interface Move {
  moveKeys(...keys: readonly string[]): Promise<void>;
  /** Moves the remaining keys, and gives the slot to its new master. */
  end(): Promise<void>;
}

const PATIENCE_MS = 60_000;

const callAt = ({host, port}: Address, ...command: [string, ...string[]]): Promise<unknown> =>
  call({url: `redis://${host}:${port}`}, ...command);

const idOf = async (server: Address): Promise<string> =>
  String(await callAt(server, 'CLUSTER', 'MYID'));

export async function beginMove(slot: number, from: Address, to: Address): Promise<Move> {
  const [fromId, toId] = [await idOf(from), await idOf(to)];
  // A server refuses the command until it has heard that the other server was promoted.
  const setSlot = async (server: Address, ...args: string[]): Promise<void> => {
    const isSet = async (): Promise<boolean> =>
      (await callAt(server, 'CLUSTER', 'SETSLOT', `${slot}`, ...args)) === 'OK';
    await until(isSet, PATIENCE_MS);
  };
  await setSlot(to, 'IMPORTING', fromId);
  await setSlot(from, 'MIGRATING', toId);

  // A promoted replica that has lagged can still have old keys of a slot that had left its master.
  const moveKeys = async (...keys: readonly string[]): Promise<void> => {
    await callAt(
      from,
      'MIGRATE',
      to.host,
      `${to.port}`,
      '',
      '0',
      '5000',
      'REPLACE',
      'KEYS',
      ...keys,
    );
  };
  const keysLeft = async (): Promise<string[]> =>
    (await callAt(from, 'CLUSTER', 'GETKEYSINSLOT', `${slot}`, '1000')) as string[];
  return {
    moveKeys,
    async end() {
      for (let keys = await keysLeft(); keys.length > 0; keys = await keysLeft()) {
        await moveKeys(...keys);
      }
      for (const server of [to, from]) await setSlot(server, 'NODE', toId);
    },
  };
}

export async function moveSlot(slot: number, from: Address, to: Address): Promise<void> {
  await (await beginMove(slot, from, to)).end();
}

/** Resolves to the slot of the marker that lockers use for a master. */
export async function markerSlotOf(master: Address): Promise<number> {
  const ranges = await rangesAt(master);
  for (let number = 0; ; number += 1) {
    const slot = slotOf(masterMarkerKey(number));
    if (portOf(slot, ranges) === master.port) return slot;
  }
}

/** Resolves when all these servers have heard that a slot lies on `master`. */
export async function untilSlotIsAt(
  slot: number,
  master: Address,
  servers: readonly Address[],
): Promise<void> {
  for (const server of servers) {
    await until(async () => portOf(slot, await rangesAt(server)) === master.port, PATIENCE_MS);
  }
}

type Range = readonly [first: number, last: number, master: readonly [string, number]];

const rangesAt = async (server: Address): Promise<readonly Range[]> =>
  (await callAt(server, 'CLUSTER', 'SLOTS')) as Range[];

const portOf = (slot: number, ranges: readonly Range[]): number | undefined =>
  ranges.find(([first, last]) => first <= slot && slot <= last)?.[2][1];
