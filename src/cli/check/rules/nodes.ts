// The rules about several independent nodes.

import type {NodeFacts} from '../facts.js';
import {notInInfo, ok, type NodeRule} from './rule.js';

const idsOf = ({servers}: NodeFacts): readonly (string | undefined)[] => servers.map(({id}) => id);

export const independence: NodeRule = {
  id: 'independence',
  judgeNode(node, {nodes}) {
    if (nodes.length === 1 || node.trial === undefined) return undefined;
    const otherIds = new Set(nodes.filter((each) => each !== node).flatMap(idsOf));
    if (idsOf(node).some((id) => id !== undefined && otherIds.has(id))) {
      return {
        level: 'error',
        message: 'These nodes are the same server, so all locks depend on that one server',
        cure: 'Use a different server for each node',
      };
    }
    if (idsOf(node).includes(undefined)) return notInInfo('whether two nodes are the same server');
    return ok('The nodes are different servers');
  },
};

export const quorum: NodeRule = {
  id: 'quorum',
  judgeNode(_, {nodes: {length}}) {
    if (length % 2 === 1) return undefined;
    return {
      level: 'note',
      message: `${length} nodes survive no more failures than ${length - 1}`,
      cure: 'Use an odd number of nodes',
    };
  },
};
