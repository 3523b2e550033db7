// The connection that stands in for a Cluster client at one master. It leads straight to that
// master, so that a second master which hangs or is far away cannot hold it up.
//
// Only a Cluster client can follow a slot to another server, or reach the other masters. If that is
// needed, a Cluster client of our own is opened behind the connection.

import {within} from '../../../common/within.js';
import {explain} from '../../errors/explain.js';
import type {Master, OwnConnection, Replacement} from '../client.js';
import {firstKeyOf} from './key-arguments.js';
import {roleOf} from './role.js';

/** After these replies a command was not executed, and another server has its key. */
const REDIRECTIONS: ReadonlySet<string | undefined> = new Set(['MOVED', 'ASK']);

/** A master that has answered no step of a login in this time counts as unreachable. */
const SILENT_LOGIN_MS = 2000;

const INFO_SCRIPT = "return redis.call('INFO', ARGV[1])";

/** What the adapter of a Cluster client provides. */
export interface ClusterAccess {
  /** Returns undefined if the application's client knows no master, or cannot learn of a new one. */
  readonly masterOf: (key: string) => Master | undefined;
  /** Opens a Cluster client of our own, and calls `onProgress` at each step of its login. */
  readonly openCluster: (onProgress: () => void) => Replacement;
}

/** Opens the connection that stands in at the master of a key. */
export function openClusterReplacement(
  {masterOf, openCluster}: ClusterAccess,
  key: string,
  onProgress: () => void,
): Replacement {
  const master = masterOf(key);
  let direct: OwnConnection | undefined;
  let cluster: Replacement | undefined;
  let isClosed = false;

  const connectDirectly = async ({open}: Master): Promise<void> => {
    let hasAnswered = false;
    const own = open(() => {
      hasAnswered = true;
      onProgress();
    });
    direct = own;
    // The machine of a master that hangs still accepts the connection, so no error would come.
    await within(SILENT_LOGIN_MS, own.ready).catch((error: unknown) => {
      if (!hasAnswered) throw error;
    });
    await own.ready;
  };
  const connectToCluster = async (): Promise<Replacement> => {
    if (isClosed) throw new Error('the connection was closed');
    if (cluster?.isOpen === false) {
      cluster.close();
      cluster = undefined;
    }
    // Any server answers its login, which says nothing about a master that was tried in vain.
    const own = (cluster ??= openCluster(master === undefined ? onProgress : () => {}));
    await own.ready;
    return own;
  };

  // A master that cannot be reached may have a successor which the client does not know yet.
  const findSuccessor = (): Promise<unknown> => {
    direct?.close();
    direct = undefined;
    return connectToCluster();
  };

  const send: Replacement['send'] = async (command, args) => {
    if (direct !== undefined && masterOf(firstKeyOf(command, args) ?? key)?.id === master?.id) {
      try {
        return await direct.send(command, args);
      } catch (error) {
        if (!REDIRECTIONS.has(explain(error)?.replyCode)) throw error;
      }
    }
    return (await connectToCluster()).send(command, args);
  };

  return {
    ready: master === undefined ? connectToCluster() : connectDirectly(master).catch(findSuccessor),
    // Trouble with the other masters must not end the requests to this one.
    get isOpen() {
      return (direct ?? cluster)?.isOpen !== false;
    },
    // If a Cluster client of our own is intact, a new one would not reach the master either.
    outlastsFailures: true,
    send,
    // A script follows its key to the present master, where `INFO` would go to any server.
    role: () => roleOf({send: (_info, args) => send('EVAL', [INFO_SCRIPT, '1', key, ...args])}),
    masters: async () => (await connectToCluster()).masters?.() ?? [],
    close() {
      isClosed = true;
      direct?.close();
      cluster?.close();
    },
  };
}
