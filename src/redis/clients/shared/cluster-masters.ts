// A Cluster client learns of a new master only when a command is redirected there, and `SCAN` never
// is. So before a scan, each known master is asked which masters have hash slots. That costs one
// round trip on connections that the scan needs anyway.
//
// `CLUSTER NODES` has a line for each server, which ends with the server's slots:
//
//   07c3… 10.0.0.1:6379@16379 myself,master - 0 1426238317239 1 connected 0-5460
import {explain} from '../../errors/explain.js';
import type {Sender} from '../client.js';

/** What one server says about its Cluster. */
interface View {
  /** The ID of that server. */
  readonly myself: string | undefined;
  /** The IDs of the masters that have hash slots. */
  readonly owners: readonly string[];
}

/**
 * Resolves to all masters of a Cluster. `known` resolves to the masters that a client knows, and
 * `refresh` makes the client look them up again.
 *
 * @throws if the client has not found a master, because a scan of the others would look complete.
 */
export async function allMasters(
  known: () => Promise<readonly Sender[]>,
  refresh: () => Promise<unknown>,
): Promise<readonly Sender[]> {
  const masters = await known();
  const views = await Promise.all(masters.map((master) => viewOf(master)));
  const reached = new Set(views.map(({myself}) => myself));
  if (views.every(({owners}) => owners.every((id) => reached.has(id)))) return masters;

  await refresh();
  const found = await known();
  // The servers can disagree for a moment, so only the smallest of their numbers is certain.
  const expected = Math.min(...views.map(({owners}) => owners.length));
  if (found.length >= expected) return found;
  throw new Error(`the client has found only ${found.length} of ${expected} masters`);
}

/** A server that refuses the question says nothing, and the known masters are then scanned. */
async function viewOf(master: Sender): Promise<View> {
  const reply = await master.send('CLUSTER', ['NODES']).catch((error: unknown) => {
    if (explain(error) === undefined) throw error;
    return '';
  });
  const servers = String(reply)
    .split('\n')
    .map((line) => line.split(' '))
    .map(([id = '', , flags = '', , , , , , slot = '']) => ({id, flags, slot}));
  return {
    myself: servers.find(({flags}) => flags.includes('myself'))?.id,
    // A slot in brackets is only on its way to or from that server.
    owners: servers.filter(({slot}) => /^\d/.test(slot)).map(({id}) => id),
  };
}
