// A claim sends a second release behind each acquisition that a node answers late. A client that
// does not keep the order of requests, such as an HTTP client, can let a second release overtake the
// holder's release. The holder's release then finds the lock gone, although nobody has taken the
// lock away. Only the reply to the second release can tell this from a real loss.

import type {VoteListener} from './vote.js';

/** Gets the reply of the second release that has released the lock, or undefined if none has. */
type OnKnown = (reply: number | undefined) => void;

/** The second releases of one token on one node. */
export class SecondReleases {
  /** The listeners of the releases whose reply is still worth waiting for. */
  readonly #awaited = new Set<VoteListener>();
  readonly #callbacks: OnKnown[] = [];
  #successfulReply: number | undefined;

  /** Notes that one more release is sent. Returns the listener for its vote. */
  add(): VoteListener {
    const stopWaiting = (): void => {
      this.#awaited.delete(listener);
      this.#callBackIfKnown();
    };
    const listener: VoteListener = {
      decided: ({outcome, highest}) => {
        if (outcome === 'granted') this.#successfulReply = highest;
        stopWaiting();
      },
      // The holder must not wait for long for a node that has fallen silent.
      delayed: stopWaiting,
    };
    this.#awaited.add(listener);
    return listener;
  }

  /** Calls back as soon as one release has succeeded, or no release is awaited any more. */
  whenKnown(onKnown: OnKnown): void {
    this.#callbacks.push(onKnown);
    this.#callBackIfKnown();
  }

  #callBackIfKnown(): void {
    if (this.#successfulReply === undefined && this.#awaited.size > 0) return;
    for (const onKnown of this.#callbacks.splice(0)) onKnown(this.#successfulReply);
  }
}
