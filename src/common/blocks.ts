// Remembers when the event loop was blocked, so that an error does not blame Redis for the lost
// time. A block shows as a callback that comes late, so a stopped process looks the same, and the
// part of a block before the callback was due stays unknown. Only messages may depend on this file.

/** A healthy event loop can be this late. */
const MIN_BLOCK_MS = 20;

const MAX_BLOCKS = 64;

interface Block {
  readonly from: number;
  readonly until: number;
}

export class Blocks {
  /** The latest blocks, oldest first. They do not overlap. */
  #all: readonly Block[] = [];

  /** Notes that a callback which was due at `dueAt` could not run before `now`. */
  note(dueAt: number, now: number): void {
    if (now - dueAt < MIN_BLOCK_MS) return;
    // Every timer that a block has held up reports that block.
    const same = this.#all.find(({until}) => until >= dueAt);
    const earlier = this.#all.filter(({until}) => until < dueAt);
    const from = Math.min(dueAt, same?.from ?? dueAt);
    this.#all = [...earlier, {from, until: now}].slice(-MAX_BLOCKS);
  }

  /** Returns for how long the event loop has been blocked after the time `since`. */
  msSince(since: number): number {
    let ms = 0;
    for (const {from, until} of this.#all) ms += Math.max(0, until - Math.max(from, since));
    return ms;
  }

  /** Whether blocks have taken more than half of the time from `since` until `now`. */
  tookMostOf(since: number, now: number): boolean {
    return this.msSince(since) > (now - since) / 2;
  }
}
