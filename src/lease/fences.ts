// The fencing tokens of one lease. Redis issues several with one grant, so that several callers of
// this process can hold the lease in turn, each with a larger fencing token than the one before.

import type {Mode} from '../modes/mode.ts';
import type {Grant} from '../protocol/notification.ts';

export class Fences {
  readonly #isExclusive: boolean;
  #last: number;
  #successors = 0;

  constructor({isExclusive}: Mode, last: number) {
    this.#isExclusive = isExclusive;
    this.#last = last;
  }

  /** The fencing token of the present holder. Readers who share a lock can have the same one. */
  get current(): number {
    return this.#isExclusive ? this.#last - this.#successors : this.#last;
  }

  /** The largest fencing token that Redis has issued for the lease. */
  get last(): number {
    return this.#last;
  }

  /** How many more callers of this process can have the lease, one after the other. */
  get successors(): number {
    return this.#successors;
  }

  issued({lastFence, holders}: Grant): void {
    this.#last = lastFence;
    this.#successors = holders - 1;
  }

  /** Moves on to the fencing token of the next holder. */
  passOn(): void {
    this.#successors -= 1;
  }
}
