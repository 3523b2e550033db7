// The requests that holdfast sends only to learn whether one server serves. The server's `Outage`
// judges their results. There are two kinds:
//
// - Callers that give up on a server which is down send nothing. For as long as such callers come,
//   a write is tried a few times a second, and the first one that succeeds ends the outage.
// - Silence can be the fault of the application's client alone: it may be stuck behind a blocking
//   command, or pause for seconds before it tries a wrong password again. So after a short silence,
//   the server is asked on a new connection.

import {inBackground} from '../../../common/async/background.ts';
import {withOwnConnection} from '../../clients/shared/own-connection.ts';
import {pingMasterOf} from '../../clients/shared/role.ts';
import {showsService} from '../../errors/explain.ts';
import {tryWrite} from '../../scripts.generated.ts';
import type {CallTarget} from '../script-call.ts';
import {runOn} from '../single-calls.ts';
import type {Traffic} from '../traffic.ts';
import type {NodeHealth} from './node-health.ts';
import {FORGET_MS, OUTAGE_MS, type CheckedOutage, type OutageChecks} from './outage.ts';

/** The pause between a failure and the next write. */
const PAUSE_MS = 200;

export class HealthChecks implements OutageChecks {
  readonly #node: CallTarget;
  readonly #health: Pick<NodeHealth, 'connectionError'>;
  readonly #traffic: Readonly<Traffic>;
  /** When a caller has last been there that would give up on the server. */
  #neededAt = -Infinity;
  #isWriting = false;

  constructor(node: CallTarget, health: NodeHealth, traffic: Readonly<Traffic>) {
    this.#node = node;
    this.#health = health;
    this.#traffic = traffic;
  }

  needed(now: number): void {
    this.#neededAt = now;
  }

  ticked({failedAt, isSilent, isOnlyTested}: CheckedOutage, now: number): void {
    const {pending, latestKey} = this.#traffic;
    const isDue = now - this.#neededAt <= FORGET_MS && now - failedAt >= PAUSE_MS;
    // In a silence, a request that is pending already finds out as much as a write would.
    const isUseful = pending.size === 0 || !isSilent;
    if (!isDue || !isUseful || this.#isWriting) return;
    this.#isWriting = true;
    const options = {isTest: isOnlyTested};
    // The reply or the failure reaches the outage as that of any other call does.
    const writing = runOn(this.#node, tryWrite, [latestKey], [], OUTAGE_MS, options);
    inBackground(writing.catch(() => {}).then(() => (this.#isWriting = false)));
  }

  silenceLasts(outage: CheckedOutage): void {
    if (!outage.isSilent || this.#health.connectionError !== undefined) return;
    inBackground(this.#askOnNewConnection(outage));
  }

  async #askOnNewConnection(outage: CheckedOutage): Promise<void> {
    const node = this.#node;
    const key = this.#traffic.latestKey;
    const asking = withOwnConnection(node.client, key, OUTAGE_MS, (own) => pingMasterOf(own, key));
    const replies = await asking.then(
      (reply) => reply !== undefined,
      (error: unknown) => showsService(node.error(error)),
    );
    if (replies) outage.answered(node.clock.now());
  }
}
