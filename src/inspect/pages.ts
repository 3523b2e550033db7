// Divides locks into pages. One call of inspect.lua reads a page, so its keys have to be on one
// server of each node.

import slotOf from 'cluster-key-slot';

import type {Quorum} from '../lease/quorum.ts';
import type {Node} from '../redis/node/node.ts';
import {groupOf} from '../redis/node/placement/placement.ts';

/** A page of this many locks blocks a server for about a millisecond. */
const MAX_LOCKS = 100;

/** Names that share a hash tag keep their order. */
export function pagesOf(
  resources: readonly string[],
  {nodes, keyPrefix}: Pick<Quorum, 'nodes' | 'keyPrefix'>,
): readonly (readonly string[])[] {
  if (resources.length < 2) return resources.map((resource) => [resource]);
  const keys = resources.map((resource) => keyPrefix + resource);
  const groupings = nodes.all.map((node) => groupingOf(node, keys));
  const groups = Map.groupBy(resources, (resource) =>
    groupings.reduce((all, grouping) => all + grouping(keyPrefix + resource), ''),
  );
  return [...groups.values()].flatMap((group) =>
    Array.from({length: Math.ceil(group.length / MAX_LOCKS)}, (_, page) =>
      group.slice(page * MAX_LOCKS, (page + 1) * MAX_LOCKS),
    ),
  );
}

/** Returns a function that gives the same text for keys that can share a script on this node. */
function groupingOf(node: Node, keys: readonly string[]): (key: string) => string {
  if (node.client.isCluster === true) return (key) => `${slotOf(key)} `;
  const layout = node.placement.layoutForBatch(keys);
  return (key) => groupOf(key, layout);
}
