// Checks the two arguments of a locker together, because its clients decide which options are valid.

import {rangeError} from '../common/arguments/check.ts';
import {warnOfMistakes} from '../common/arguments/name.ts';
import {MAX_NODES} from '../lease/vote.ts';
import type {AdaptedClient} from '../redis/clients/client.ts';
import {adaptForLocker} from '../redis/clients/cluster/cluster-prefix.ts';
import type {SupportedClient} from '../redis/clients/index.ts';
import type {LockerSettings} from './locker-settings.ts';
import {resolveLocker, type LockerOptions} from './locker.ts';

/** All that the parts of a locker are built from. */
export interface Setup {
  /** The client of each node, as the application gave it. */
  readonly clients: readonly SupportedClient[];
  /** The same clients behind our common interface. */
  readonly adapters: readonly AdaptedClient[];
  readonly settings: LockerSettings;
}

/** @throws {TypeError | RangeError} when a client is not supported or an option is invalid. */
export function resolveSetup(clients: readonly SupportedClient[], options: LockerOptions): Setup {
  if (clients.length === 0 || clients.length > MAX_NODES) {
    throw rangeError('nodes', `1 to ${MAX_NODES} clients`, clients);
  }
  if (new Set(clients).size < clients.length) {
    throw new RangeError('Expected `nodes` to be different clients, got one client twice');
  }
  const {adapters, takenOverPrefix} = adaptForLocker(clients);
  for (const {keyPrefix = ''} of adapters) warnOfMistakes(takenOverPrefix + keyPrefix);
  const isCluster = adapters.some((client) => client.isCluster === true);
  const settings = resolveLocker(options, clients.length, isCluster);
  const keyPrefix = takenOverPrefix + settings.keyPrefix;
  return {clients, adapters, settings: {...settings, keyPrefix}};
}
