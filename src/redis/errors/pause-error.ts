import type {PauseReason} from '../../protocol/recovery.ts';

/** What has happened to Redis, for messages. */
export const PAUSE_CAUSES: Readonly<Record<PauseReason, string>> = {
  takeover: 'has restarted or failed over',
  eviction: 'has run out of memory and may have evicted locks',
};

/** Why a master grants no lock during its recovery pause. The message reads like a reply of Redis. */
export class PauseError extends Error {
  /** How much of the pause was left when this error was made. */
  readonly retryAfterMs: number;
  readonly #reason: PauseReason;
  readonly #leftMs: () => number;

  constructor(reason: PauseReason, leftMs: () => number) {
    const retryAfterMs = Math.max(0, Math.ceil(leftMs()));
    super(
      `RECOVERING Redis ${PAUSE_CAUSES[reason]}, so it grants no lock for another ${retryAfterMs} ms, in which earlier holders can put their locks back`,
    );
    this.retryAfterMs = retryAfterMs;
    this.#reason = reason;
    this.#leftMs = leftMs;
  }

  /** Returns the same error with the time that is left now. */
  updated(): PauseError {
    return new PauseError(this.#reason, this.#leftMs);
  }
}
