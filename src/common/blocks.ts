// Remembers when the event loop was blocked, so that an error does not blame Redis for the lost
// time. A block shows as a callback that comes late, so a stopped process looks the same, and the
// part of a block before the callback was due stays unknown. This knowledge only explains a
// failure, and never decides whether a call fails.

/** A healthy event loop can be this late. */
const MIN_BLOCK_MS = 20;

const MAX_BLOCKS = 64;

/** If Redis has had this long to reply beside a block, the block is not the only cause. */
const AMPLE_MS = 1000;

/** What has held a request up. */
export type CauseOfDelay = 'event loop' | 'redis' | 'either';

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

  /**
   * Returns the length of the block that alone explains why a request has got no reply from `since`
   * until `now`, or undefined if there is no such block.
   */
  decisiveMs(since: number, now: number): number | undefined {
    const longestMs = Math.max(0, ...this.#lengthsSince(since));
    const restMs = now - since - longestMs;
    return restMs < Math.min(longestMs, AMPLE_MS) ? longestMs : undefined;
  }

  causeOfDelay(since: number, now: number): CauseOfDelay {
    if (this.decisiveMs(since, now) !== undefined) return 'event loop';
    // Many blocks prove nothing, because a healthy Redis can often reply between them.
    const totalMs = this.#lengthsSince(since).reduce((sum, ms) => sum + ms, 0);
    return totalMs > (now - since) / 2 ? 'either' : 'redis';
  }

  #lengthsSince(since: number): number[] {
    return this.#all.map(({from, until}) => Math.max(0, until - Math.max(from, since)));
  }
}
