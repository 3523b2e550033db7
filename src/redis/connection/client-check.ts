// Main test: test/redis/connection-chooser.test.ts

import {inBackground} from '../../common/async/background.ts';
import type {AdaptedClient, Trouble} from '../clients/client.ts';
import {roleOf} from '../clients/shared/role.ts';

/** The pause after a client has failed the check, or has turned out to be on a replica. */
const PAUSE_MS = 1000;

/**
 * How much slower than our own connection the client may reply. A client in a loop of blocking
 * commands replies between two of them, but would hold up the next request again.
 */
const TOLERANCE_MS = 100;

/**
 * Finds out whether the application's client works again for the server of a key: it must reply
 * promptly, lead to a master, and be ready for commands. At most one question is unanswered at any
 * time.
 */
export class ClientCheck {
  readonly #client: AdaptedClient;
  readonly #trouble: Trouble;
  readonly #key: string;
  readonly #promptMs: number;
  #state: 'silent' | 'unfit' | 'recovered' = 'silent';
  #askedAt = 0;
  #nextAt = 0;

  /** Asks the first question. `roundTripMs` is how long it has taken on our own connection. */
  constructor(client: AdaptedClient, trouble: Trouble, key: string, roundTripMs: number) {
    this.#client = client;
    this.#trouble = trouble;
    this.#key = key;
    this.#promptMs = 2 * roundTripMs + TOLERANCE_MS;
    inBackground(this.#ask());
  }

  /** Since when the latest question has had neither a reply nor an error; otherwise `Infinity`. */
  get silentSince(): number {
    return this.#state === 'silent' ? this.#askedAt : Infinity;
  }

  get hasRecovered(): boolean {
    return this.#state === 'recovered';
  }

  /** Asks again if the client has failed the check, and the pause is over. */
  askAgain(): void {
    if (this.#state === 'unfit' && performance.now() >= this.#nextAt) inBackground(this.#ask());
  }

  async #ask(): Promise<void> {
    this.#state = 'silent';
    this.#askedAt = performance.now();
    const isReadyOnMaster = await this.#isReadyOnMaster().catch(() => false);
    const now = performance.now();
    this.#state = isReadyOnMaster && now - this.#askedAt <= this.#promptMs ? 'recovered' : 'unfit';
    this.#nextAt = isReadyOnMaster ? now : now + PAUSE_MS;
  }

  async #isReadyOnMaster(): Promise<boolean> {
    const client = this.#client;
    const role = await roleOf((await client.cluster?.senderFor(this.#key)) ?? client);
    // A reply is not enough, because a Cluster client of ioredis or iovalkey can reach a master
    // before the client itself is ready. Requests would then wait for that client.
    if (client.own?.isClientConnecting() === true) return false;
    // If the user may not ask for the role, a server that has refused writes counts as a replica.
    const assumedRole = this.#trouble === 'replica' ? 'slave' : 'master';
    return (role ?? assumedRole) !== 'slave';
  }
}
