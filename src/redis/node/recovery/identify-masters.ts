// An identification asks the masters at one address who they are, and whether they have taken over.
// That is one master, unless the address is a proxy. The other half is
// lua/recovery/identify-master.lua, which keeps the answer in a key for all processes: the marker.
//
// Only a key that has led to one master and now leads to another shows a takeover, because a proxy
// has several masters at once. So each known master is identified again by its route, which is the
// key that has led to it. A resharding changes where a route leads, so the script has further rules
// for a Cluster.

import {NodeError} from '../../../errors.ts';
import {masterMarkerKey} from '../../../protocol/keys.ts';
import {NO_HISTORY, parseIdentity} from '../../../protocol/recovery.ts';
import {waitForLookUp} from '../../clients/cluster/look-up-wait.ts';
import {consequenceOf, isAnswer} from '../../errors/explain.ts';
import type {Script} from '../../script.ts';
import {identifyMaster} from '../../scripts.generated.ts';
import type {CallTarget} from '../script-call.ts';
import {runOn} from '../single-calls.ts';
import {firstMarkersOf, markersBeside} from './cluster-markers.ts';
import type {KnownMaster, KnownMasters, Route} from './known-masters.ts';

/**
 * A pending identification can make a silent server count as down. So it gets a long timeout only
 * if a refused call is waiting for it.
 */
const TIMEOUTS_MS: Readonly<Record<Occasion, number>> = {
  refusal: 10_000,
  eviction: 10_000,
  call: 2000,
  monitor: 2000,
};

/** If a proxy has a few shards, each shard is likely to have one of this many markers. */
const MAX_MARKERS_OF_SERVER = 16;

/** A script without a hash is sent as text, so no `NOSCRIPT` lets a later call overtake it. */
const AS_TEXT: Script = {...identifyMaster, sha1: ''};

/**
 * Why an identification takes place. `refusal`: an unknown master has refused a call. `eviction`: a
 * known master has done so because of its memory. `call`: a call goes with the identification.
 * `monitor`: no call is waiting.
 */
export type Occasion = 'refusal' | 'eviction' | 'call' | 'monitor';

/** What the identification of masters needs of a `Node`. */
export interface NodeOfMasters extends CallTarget {
  readonly knownMasters: KnownMasters;
  /** Returns the same object for all keys of one server. */
  serverOf(key: string): {readonly outage: {readonly failedAt: number}};
}

/** Returns the known masters of the server that has a key. */
export function knownMastersAt(node: NodeOfMasters, key: string): readonly KnownMaster[] {
  const server = node.serverOf(key);
  return node.knownMasters.all.filter(({route}) => node.serverOf(route.key) === server);
}

/**
 * Identifies the master of a key, and the known masters of the same server.
 *
 * @param refusingId the master that has refused a call for that key, if one has.
 * @throws {NodeError} if the master of the key does not reply.
 */
export async function identifyMasters(
  node: NodeOfMasters,
  key: string,
  occasion: Occasion,
  refusingId?: string,
): Promise<void> {
  // After `MOVED`, ioredis knows the new master of one hash slot before it knows the others. That
  // master would then get another marker than its predecessor had.
  const {cluster, isCluster = false} = node.client;
  if (occasion === 'refusal' && cluster !== undefined) await waitForLookUp(cluster.findMasters());

  const route = routeFor(node, key);
  const known = knownMastersAt(node, key);
  const earlier = known.find((master) => master.route.key === firstKeyOf(node, route));
  const others = known.filter((master) => master !== earlier);
  // A predecessor is identified first, or its successor would be known without its pause for a
  // moment.
  if (others.length > 0) {
    await Promise.all(
      others.map((each) => ask(node, occasion, each.route, each).catch(ignoreErrorReply)),
    );
  }
  // A takeover explains a refusal, so the key itself is not asked then. If the master had restarted
  // once more meanwhile, that new route would show it as a further master behind a proxy.
  const hasTakenOver = others.some(({id}) => node.knownMasters.get(id) === undefined);
  const isKeyNeeded =
    (occasion === 'refusal' && !hasTakenOver) || earlier !== undefined || others.length === 0;
  // After a resharding, new processes look for another marker than the one on the known route.
  const mayHaveNewMarker = isCluster && route.markerKey !== undefined;
  if (isKeyNeeded || mayHaveNewMarker) await ask(node, occasion, route, earlier);

  // The worker thread can learn of the predecessor while its first identification is under way.
  const hasMissedMaster = known.length === 0 && knownMastersAt(node, key).length > 1;
  if (hasMissedMaster) return identifyMasters(node, key, occasion, refusingId);

  const isStillUnknown = refusingId !== undefined && !node.knownMasters.get(refusingId);
  if (isCluster && isStillUnknown) await ask(node, occasion, await routeTo(refusingId, node, key));
}

/** A proxy answers for a master that is down, which must not hold up the keys of other masters. */
function ignoreErrorReply(error: unknown): void {
  if (!(error instanceof NodeError && isAnswer(error))) throw error;
}

function routeFor({client, knownMasters}: NodeOfMasters, key: string): Route {
  if (client.isCluster !== true) return {key, markerKey: masterMarkerKey()};
  const [markerKey] = knownMasters.isMarkerAllowed ? markersBeside(key, client) : [];
  return {key, markerKey};
}

/** Returns the key that chooses the master. In a Cluster, a script has only one hash slot. */
const firstKeyOf = ({client}: NodeOfMasters, {key, markerKey = key}: Route): string =>
  client.isCluster === true ? markerKey : key;

/**
 * Finds the route to a master that has a key, but not the first marker of that key's server. Either
 * the server is a proxy for several shards, as with Redis Enterprise, or the key is moving to
 * another server.
 */
async function routeTo(id: string, node: NodeOfMasters, key: string): Promise<Route> {
  const {client, knownMasters} = node;
  if (!knownMasters.isMarkerAllowed) return {key, markerKey: undefined};
  const ifThere = async (marker: string): Promise<string> => {
    const reply = await runOn(node, identifyMaster, [marker], NO_HISTORY, TIMEOUTS_MS.refusal, {
      isTest: true,
    });
    if (Object(parseIdentity(reply)).id === id) return marker;
    throw new Error('the marker lies on another master');
  };
  const beside = markersBeside(key, client).take(MAX_MARKERS_OF_SERVER);
  const markers = [...new Set([...beside, ...firstMarkersOf(client)])];
  const markerKey = await Promise.any(markers.map((each) => ifThere(each))).catch(throwIfAnyFailed);
  return {key, markerKey};
}

/** A new master has no slot yet, and so no marker. But only the replies of all masters show that. */
function throwIfAnyFailed({errors}: AggregateError): undefined {
  const failure: unknown = errors.find((error) => error instanceof NodeError);
  if (failure !== undefined) throw failure;
}

async function ask(
  node: NodeOfMasters,
  occasion: Occasion,
  route: Route,
  earlier?: KnownMaster,
): Promise<void> {
  const known = node.knownMasters;
  const script = occasion === 'call' || occasion === 'refusal' ? AS_TEXT : identifyMaster;
  const askBy = async ({key, markerKey}: Route): Promise<void> => {
    const keys = markerKey === undefined ? [key] : [key, markerKey];
    const args = historyWith(node, {key, markerKey}, earlier);
    const learn = (reply: readonly unknown[]): void =>
      known.identified(parseIdentity(reply), {key, markerKey}, earlier);
    const options = {isTest: true, onLateReply: learn};
    learn(await runOn(node, script, keys, args, TIMEOUTS_MS[occasion], options));
  };
  const {key, markerKey} = route;
  if (markerKey === undefined || !known.isMarkerAllowed) return askBy({key, markerKey: undefined});

  try {
    await askBy({key: firstKeyOf(node, route), markerKey});
  } catch (error) {
    // The permission for the marker is optional, and some proxies refuse keys of two hash slots.
    const mayConcernMarker =
      error instanceof NodeError && (error.replyCode === 'ERR' || consequenceOf(error) === 'throw');
    if (!mayConcernMarker) throw error;
    await askBy({key, markerKey: undefined});
    known.doWithoutMarker();
  }
}

/** Returns the arguments of the script: what this process has seen of the server so far. */
function historyWith(
  node: NodeOfMasters,
  {key, markerKey}: Route,
  earlier: KnownMaster | undefined,
): string[] {
  const known = node.knownMasters;
  const now = known.now();
  const isCluster = node.client.isCluster === true;
  // In a Cluster, a key can move to a master that has run beside the earlier one, without a loss.
  const heardAgoMs = isCluster || earlier === undefined ? Infinity : now - earlier.heardAt;
  const failedAgoMs = node.clock.now() - node.serverOf(key).outage.failedAt;
  const cutOffAgoMs = Math.min(now - known.reconnectedAt, failedAgoMs);
  // Without a marker, each new process would pause at each promoted master. There the routes have
  // to show first that a master is missing.
  const hasCopies = isCluster && (markerKey !== undefined || known.hasLostMaster);
  return [
    earlier?.id ?? '',
    textOf(heardAgoMs),
    textOf(cutOffAgoMs),
    earlier?.counts ?? '',
    isCluster ? textOf(known.usedMs) : '',
    hasCopies ? known.markerCopies.join() : '',
  ];
}

const textOf = (ms: number): string => (ms === Infinity ? '' : String(Math.ceil(ms)));
