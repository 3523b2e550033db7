// One connection of our own in the place of the application's client. It never connects again:
//
//   connecting ──▶ connected ── it breaks ──────────────────────▶ spent
//        └───────▶ failed: requests get the reason ── 250 ms ───▶ spent
//
// Main test: test/redis/connection-chooser.test.ts

import {inBackground} from '../../common/async/background.ts';
import {within} from '../../common/time/within.ts';
import type {AdaptedClient, OwnConnection} from '../clients/client.ts';
import {reachMasterOf, roleOf} from '../clients/shared/role.ts';
import {scanAll} from '../clients/shared/scan.ts';

/** How long a new connection may take to connect, and then to reply. */
const CONNECT_MS = 5000;

/** How long a failure to connect is passed on to requests before the next attempt is made. */
const RETRY_PAUSE_MS = 250;

/** How long the connection is kept after its last use. */
const LINGER_MS = 10_000;

export class FallbackConnection {
  readonly #application: AdaptedClient;
  readonly #connection: OwnConnection;
  readonly #ready: Promise<unknown>;
  readonly #waiting = new Set<() => void>();
  #state: 'connecting' | 'connected' | 'failed' = 'connecting';
  /** When the latest request began, or when connecting ended. */
  #usedAt = performance.now();
  #failedAt = Infinity;
  /** The number of requests and scans that are under way. */
  #uses = 0;
  #roundTripMs = 0;
  #isClosed = false;

  /** `onSettled` is called when the connection is made or has failed, unless it was closed. */
  constructor(application: AdaptedClient, connection: OwnConnection, onSettled: () => void) {
    this.#application = application;
    this.#connection = connection;

    const settle = (state: 'connected' | 'failed'): void => {
      this.#state = state;
      this.#usedAt = performance.now();
      if (this.#isClosed) return;
      if (state === 'failed') {
        this.#failedAt = this.#usedAt;
        connection.close();
      }
      onSettled();
      for (const onReady of new Set(this.#waiting)) onReady();
    };
    this.#ready = within(CONNECT_MS, connection.ready);
    inBackground(
      this.#ready.then(
        () => settle('connected'),
        () => settle('failed'),
      ),
    );
  }

  get isConnecting(): boolean {
    return this.#state === 'connecting';
  }

  get hasConnected(): boolean {
    return this.#state === 'connected';
  }

  /** Whether the connection can be closed without disturbing anybody. */
  get isIdle(): boolean {
    return this.#uses === 0 && !this.isConnecting;
  }

  get isUnused(): boolean {
    return performance.now() - this.#usedAt > LINGER_MS;
  }

  /** Whether the next request needs a new connection. */
  get isSpent(): boolean {
    if (this.hasConnected) return !this.#connection.isOpen;
    return performance.now() - this.#failedAt >= RETRY_PAUSE_MS;
  }

  /** Whether a request that has failed without a reply shows that this connection is broken. */
  get breaksAtFailure(): boolean {
    return this.#connection.outlastsFailures !== true || this.isSpent;
  }

  /** How long the reply has taken that `leadsToMaster` waited for. */
  get roundTripMs(): number {
    return this.#roundTripMs;
  }

  /**
   * Returns undefined unless the connection is being made. Otherwise calls `onEnd` when that has
   * succeeded or failed, and returns a function that cancels this call.
   */
  connecting(onEnd: () => void): (() => void) | undefined {
    if (!this.isConnecting) return undefined;
    this.#waiting.add(onEnd);
    return () => {
      this.#waiting.delete(onEnd);
    };
  }

  /**
   * Resolves to whether the connection leads to a master. If a key is given, that master must also
   * execute a script with the key. Never rejects.
   */
  async leadsToMaster(key: string | undefined): Promise<boolean> {
    try {
      await this.#ready;
      const askedAt = performance.now();
      const test = key === undefined ? undefined : reachMasterOf(this.#connection, key);
      const [role] = await within(CONNECT_MS, Promise.all([this.#role(), test]));
      this.#roundTripMs = performance.now() - askedAt;
      return role !== 'slave';
    } catch {
      return false;
    }
  }

  /** Resolves to whether the server replies. Never rejects. */
  replies(): Promise<boolean> {
    const asking = this.#ready.then(() => this.#role());
    return within(CONNECT_MS, asking).then(
      () => true,
      () => false,
    );
  }

  async send(command: string, args: string[]): Promise<unknown> {
    const refusal = this.#application.refusal?.();
    if (refusal !== undefined) throw refusal;
    this.#usedAt = performance.now();
    this.#uses += 1;
    try {
      if (!this.hasConnected) await this.#ready;
      return await this.#connection.send(command, args);
    } finally {
      this.#uses -= 1;
    }
  }

  async *scan(prefix: string, scanEnded: AbortSignal): AsyncGenerator<readonly string[]> {
    const connection = this.#connection;
    const servers = this.#ready.then(() => connection.masters?.(scanEnded) ?? [connection]);
    this.#uses += 1;
    scanEnded.addEventListener('abort', () => (this.#uses -= 1));
    for await (const keys of scanAll(servers, this.#application.keyPrefix ?? '', prefix)) {
      this.#usedAt = performance.now();
      yield keys;
    }
  }

  close(): void {
    // A connection that has failed is closed already.
    if (!this.#isClosed && this.#state !== 'failed') this.#connection.close();
    this.#isClosed = true;
    this.#waiting.clear();
  }

  #role(): Promise<string | undefined> {
    return this.#connection.role?.() ?? roleOf(this.#connection);
  }
}
