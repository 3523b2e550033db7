// The fencing tokens of one lease. Redis issues several with one grant, so that several callers of
// this process can hold the lease in turn, each with a larger fencing token than the one before.

import type {Mode} from '../modes/mode.ts';
import type {Grant} from '../protocol/notification.ts';

export class Fences {
  readonly #isExclusive: boolean;
  #highest: number;
  #successors = 0;

  constructor({isExclusive}: Mode, highest: number) {
    this.#isExclusive = isExclusive;
    this.#highest = highest;
  }

  /** The fencing token of the present holder. Readers who share a lock can have the same one. */
  get current(): number {
    return this.#isExclusive ? this.#highest - this.#successors : this.#highest;
  }

  /** The largest fencing token that Redis has issued for the lease. */
  get highest(): number {
    return this.#highest;
  }

  /** How many more callers of this process can have the lease, one after the other. */
  get successors(): number {
    return this.#successors;
  }

  accept({lastFence, holders}: Grant): void {
    this.#highest = lastFence;
    this.#successors = holders - 1;
  }

  /** Moves on to the fencing token of the next holder. */
  passOn(): void {
    this.#successors -= 1;
  }
}
