// Tries each permission that the manual gives the user of a locker. Real locks cannot show them all,
// because some commands serve only a long queue, a failover, or a server that has lost its scripts.

import {messageOf} from '../../../common/message-of.js';
import {within} from '../../../common/within.js';
import {tryCommands} from '../../../redis/check-scripts.generated.js';
import type {RedisClient} from '../../../redis/clients/client.js';
import {runScript} from '../../../redis/clients/run-script.js';
import {FOR_LOCKS, type Permission} from '../facts.js';
import {REPLY_WITHIN_MS} from './visits.js';

/** The commands without which plain locks still work, each with what needs it. */
const OPTIONAL_COMMANDS: readonly (readonly [commands: RegExp, neededFor: string])[] = [
  [/^(?:HINCRBY|HMGET|HSETNX)$/, 'rate limits'],
  [/^Z/, 'shared locks and semaphores'],
  [/^PUBLISH$/, 'notifications'],
  [/^SCAN$/, '`list`'],
  [/^INFO$/, 'the warnings of eviction, and of two nodes on one server'],
];

/** How Redis and Valkey refuse a command, a key or a channel to a user, or lack a command. */
const DENIED = /NOPERM|no permissions|can't (?:run|access|publish)|unknown (?:\w+ )?command/i;

/** Without a hash, the script is sent with `EVAL`, which lockers need after a restart of Redis. */
const SCRIPT = {...tryCommands, sha1: ''};

/** Resolves to the commands that the server of a key refuses. */
async function deniedCommands(client: RedisClient, key: string): Promise<readonly string[]> {
  const reply = await within(REPLY_WITHIN_MS, runScript(client, SCRIPT, [key], []));
  if (!Array.isArray(reply)) throw new Error('the reply has an unknown form');
  const failures = reply.map(String);
  // A full Redis and a replica refuse the first write, so the other commands were not tried.
  const [first = ''] = failures;
  if (first.startsWith('SET ') && !DENIED.test(first)) throw new Error(first);
  return failures
    .filter((failure) => DENIED.test(failure))
    .flatMap((failure) => /^[A-Z]{1,20}(?= )/.exec(failure) ?? []);
}

const permissionFor = (command: string): Permission => ({
  rule: `+${command.toLowerCase()}`,
  neededFor: OPTIONAL_COMMANDS.find(([commands]) => commands.test(command))?.[1] ?? FOR_LOCKS,
});

/**
 * Resolves to the missing permissions on the servers of these keys, or to undefined if they cannot
 * be tried.
 *
 * @param keys are not in use, and begin with the prefix of the locks.
 */
export async function findMissingPermissions(
  client: RedisClient,
  keys: readonly string[],
): Promise<readonly Permission[] | undefined> {
  try {
    const denied = await Promise.all(keys.map((key) => deniedCommands(client, key)));
    return [
      ...Array.from(new Set(denied.flat()), permissionFor),
      ...(await tryKeyOfProcess(client)),
    ];
  } catch (error) {
    const [, command] = /no permissions to run the '(eval|evalsha)'/.exec(messageOf(error)) ?? [];
    return command === undefined ? undefined : [permissionFor(command)];
  }
}

async function tryKeyOfProcess(client: RedisClient): Promise<readonly Permission[]> {
  try {
    await deniedCommands(client, `holdfast:process:check-${crypto.randomUUID()}`);
    return [];
  } catch (error) {
    if (!DENIED.test(messageOf(error))) throw error;
    const rule = `~${client.keyPrefix ?? ''}holdfast:process:*`;
    return [{rule, neededFor: 'the host and the process ID of a holder'}];
  }
}
