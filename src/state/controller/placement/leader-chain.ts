import type { GroupId, NodeName } from '../types.ts';

/** A group whose preferred leader may change. That is the first of its nodes. */
export interface Candidates {
  readonly id: GroupId;
  readonly nodes: readonly NodeName[];
}

export interface HandOver {
  readonly group: GroupId;
  readonly node: NodeName;
}

/**
 * Finds changes of preferred leaders that together take one group from a node and give one to a node that leads at least two fewer. Each
 * node in between takes one group and gives another one away. No single change does this if those two nodes share no group, like the nodes of a host.
 * Returns no changes if the leaders cannot be spread better.
 */
export function leaderChain(
  groups: readonly Candidates[],
  leads: (node: NodeName) => number,
): readonly HandOver[] {
  const led = new Map<NodeName, Candidates[]>();
  for (const group of groups) {
    const first = group.nodes[0] as NodeName;
    led.getOrInsert(first, []).push(group);
  }
  // A node that was of no use to a busier one is of no use to the next one, either.
  const chains = new Map<NodeName, readonly HandOver[]>();
  for (const start of [...led.keys()].sort((a, b) => leads(b) - leads(a))) {
    if (chains.has(start)) continue;
    chains.set(start, []);
    const queue = [start];
    for (const from of queue) {
      for (const { id: group, nodes } of led.get(from) ?? []) {
        for (const node of nodes.filter((name) => !chains.has(name))) {
          const chain = [...(chains.get(from) ?? []), { group, node }];
          if (leads(start) - leads(node) >= 2) return chain;
          chains.set(node, chain);
          queue.push(node);
        }
      }
    }
  }
  return [];
}
