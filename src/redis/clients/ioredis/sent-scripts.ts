// With the option `reconnectOnError`, the reply `NOSCRIPT` can make ioredis close the application's
// connection. The text of the script can then not be sent, or ioredis sends the hash again for ever.
// So each connection of such a client first carries the text of a script. After `SCRIPT FLUSH`, or for
// a command that was under way during a restart, the client can still reconnect a few times.

import type {AdaptedClient} from '../client.ts';
import {propertyOf} from '../shared/duck-typing.ts';
import {isIoredisCluster, optionOf, type IoredisClient, type Socket} from './client.ts';
import {addressOfMaster, masterAt} from './masters.ts';

/** The hashes of the scripts whose text a connection has carried. */
const sentScripts = new WeakMap<Socket, Set<string>>();

/** Returns `mustSendText` for the adapter of a client that adds `keyPrefix` to each key. */
export function textFirstFor(
  client: IoredisClient,
  keyPrefix: string,
): Pick<AdaptedClient, 'mustSendText'> {
  const options = isIoredisCluster(client) ? optionOf(client, 'redisOptions') : client.options;
  if (typeof propertyOf(Object(options), 'reconnectOnError') !== 'function') return {};

  const socketOf = (key: string): Socket | undefined =>
    isIoredisCluster(client)
      ? masterAt(client, addressOfMaster(client, keyPrefix + key))?.stream
      : client.stream;
  return {
    mustSendText({sha1}, key) {
      const socket = socketOf(key);
      if (socket === undefined) return true;
      const sent = sentScripts.getOrInsertComputed(socket, () => new Set());
      const isFirst = !sent.has(sha1);
      sent.add(sha1);
      return isFirst;
    },
  };
}
