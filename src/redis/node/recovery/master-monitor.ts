// Identifies the masters of a client while no lock is wanted. Redis does not say when it was
// promoted, so a pause counts from the first identification, and a quiet service would otherwise
// wait for a failover that is long past. A locker that has identified its master also recognises
// the next master as a successor, even if that successor starts empty.
//
// A client of one connection says when it has connected. The other clients do not, and a Cluster can
// change its masters without closing a connection, so those clients are asked every few seconds.
//
// An idle locker sends one request whenever the client connects, or one every 5 s with a Cluster or
// another client that does not report reconnects. Over HTTP, it sends none. If no locker was open
// at a restart or failover, the pause can start as late as the next call.

import {inBackground} from '../../../common/async/background.ts';
import {idleTimeout} from '../../../common/time/timers.ts';
import {NodeError} from '../../../errors.ts';
import type {AdaptedClient} from '../../clients/client.ts';
import type {KnownMasters} from './known-masters.ts';
import type {MasterCheck} from './master-check.ts';

const POLL_MS = 5000;

/** A client keeps each request to a silent server, so the time between polls doubles up to this. */
const MAX_POLL_MS = 300_000;

/** One locker monitors the masters for all lockers of its client. */
const watched = new WeakSet<KnownMasters>();

interface MonitoredNode {
  readonly client: AdaptedClient;
  readonly knownMasters: KnownMasters;
  serverOf(key: string): {readonly masterCheck: Pick<MasterCheck, 'identifyAhead'>};
}

export class MasterMonitor {
  readonly #node: MonitoredNode;
  /** The key for the first identification, which a Redis user who may lock is allowed to name. */
  readonly #firstKey: string;
  #state: 'idle' | 'watching' | 'closed' = 'idle';
  #stopListening: (() => void) | undefined;
  #cancelPoll: (() => void) | undefined;
  #pollMs = POLL_MS;

  constructor(node: MonitoredNode, keyPrefix: string) {
    this.#node = node;
    this.#firstKey = `${keyPrefix}recovery`;
  }

  /** Begins to monitor, unless another locker does. A client over HTTP pays for each request. */
  start(): void {
    const {client, knownMasters} = this.#node;
    if (this.#state !== 'idle' || client.own === undefined || watched.has(knownMasters)) return;
    this.#state = 'watching';
    watched.add(knownMasters);
    this.#stopListening = client.own.onClientConnected?.(() => {
      knownMasters.reconnected();
      inBackground(this.#poll(0));
    });
    if (knownMasters.version === 0) this.#pollIn(0);
    else if (this.#isPolling) this.#pollIn(POLL_MS);
  }

  close(): void {
    this.#stop();
    this.#state = 'closed';
  }

  get #isPolling(): boolean {
    return this.#node.client.own?.onClientConnected === undefined;
  }

  #stop(): void {
    if (this.#state !== 'watching') return;
    this.#state = 'idle';
    watched.delete(this.#node.knownMasters);
    this.#stopListening?.();
    this.#cancelPoll?.();
  }

  #pollIn(ms: number): void {
    this.#cancelPoll?.();
    this.#cancelPoll = idleTimeout(() => inBackground(this.#poll(POLL_MS)), ms);
  }

  /** Identifies each master that has not been heard for `silentMs`. */
  async #poll(silentMs: number): Promise<void> {
    const node = this.#node;
    const isClosed = node.client.refusal?.() !== undefined;
    // A timer would keep a locker that nobody closes in memory for ever.
    if (isClosed && this.#isPolling) return this.#stop();

    const canAsk = !isClosed && node.client.own?.isClientConnecting() === false;
    const keys = canAsk ? this.#keysToIdentify(silentMs) : [];
    const identifications = keys.map((key) => node.serverOf(key).masterCheck.identifyAhead(key));
    const replyCodes = new Set(
      (await Promise.allSettled(identifications)).flatMap((result) =>
        'reason' in result && result.reason instanceof NodeError ? [result.reason.replyCode] : [],
      ),
    );
    const isSilent = replyCodes.has(undefined);
    this.#pollMs = isSilent ? Math.min(2 * this.#pollMs, MAX_POLL_MS) : POLL_MS;
    const goesOn = this.#isPolling || replyCodes.has('LOADING');
    if (this.#state === 'watching' && goesOn) this.#pollIn(this.#pollMs);
  }

  #keysToIdentify(silentMs: number): readonly string[] {
    const {client, knownMasters: known} = this.#node;
    if (known.anonymousAt > -Infinity || known.areIdsMeaningless) return [];
    // The client of a Cluster would have to connect to masters that the application never uses.
    if (known.all.length === 0) return client.isCluster === true ? [] : [this.#firstKey];
    const silent = known.all.filter(({heardAt}) => known.now() - heardAt >= silentMs);
    return silent.map(({route}) => route.key);
  }
}
