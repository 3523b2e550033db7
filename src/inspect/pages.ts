// Divides locks into pages. One call of inspect.lua reads a page, so its keys have to be on one
// server of each node. Where that is not known, each lock is a page of its own.

import slotOf from 'cluster-key-slot';

import {within} from '../common/time/within.ts';
import type {Quorum} from '../lease/quorum.ts';
import type {Node} from '../redis/node/node.ts';
import {groupOf, type Layout} from '../redis/node/placement/placement.ts';

/** A page of this many locks blocks a server for about a millisecond. */
const MAX_LOCKS = 100;

/** A probe takes about 70 scripts, so it is not worth it for a locker that reads only a few locks. */
const MIN_LOCKS_FOR_PROBE = 32;
const MAX_PROBE_MS = 500;

/** A probe writes, which a replica or a user without that permission would refuse each time. */
const PAUSE_AFTER_FAILURE_MS = 60_000;

/** Gives the same text for keys that can share a script on one node. */
type Grouping = (key: string) => string;

export class Pages {
  readonly #quorum: Quorum;
  readonly #nextProbeAt = new Map<Node, number>();
  #lockCount = 0;

  constructor(quorum: Quorum) {
    this.#quorum = quorum;
  }

  /** Names that share a hash tag keep their order. */
  async of(resources: readonly string[]): Promise<readonly (readonly string[])[]> {
    const {nodes, keyPrefix} = this.#quorum;
    const keys = resources.map((resource) => keyPrefix + resource);
    this.#lockCount += keys.length;
    const groupings = await Promise.all(nodes.all.map((node) => this.#groupingOn(node, keys)));
    const groups = Map.groupBy(resources, (resource) =>
      groupings.reduce((all, grouping) => all + grouping(keyPrefix + resource), ''),
    );
    return [...groups.values()].flatMap((group) =>
      Array.from({length: Math.ceil(group.length / MAX_LOCKS)}, (_, page) =>
        group.slice(page * MAX_LOCKS, (page + 1) * MAX_LOCKS),
      ),
    );
  }

  async #groupingOn(node: Node, keys: readonly string[]): Promise<Grouping> {
    if (node.client.isCluster === true) return (key) => `${slotOf(key)} `;
    const layout = node.placement.layoutOf(keys) ?? (await this.#probe(node, keys));
    return (key) => groupOf(key, layout);
  }

  async #probe(node: Node, keys: readonly string[]): Promise<Layout> {
    const isWorthwhile = keys.length > 1 && this.#lockCount >= MIN_LOCKS_FOR_PROBE;
    const isDue = node.clock.now() >= (this.#nextProbeAt.get(node) ?? -Infinity);
    if (!isWorthwhile || !isDue) return 'by key';
    try {
      return await within(MAX_PROBE_MS, node.placement.find(keys));
    } catch {
      this.#nextProbeAt.set(node, node.clock.now() + PAUSE_AFTER_FAILURE_MS);
      return 'by key';
    }
  }
}
