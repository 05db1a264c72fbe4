import type { NodeStatus } from './status.ts';

/** The nodes of each host. */
export function hostsOf(nodes: readonly NodeStatus[]): ReadonlyMap<string, readonly NodeStatus[]> {
  return Map.groupBy(nodes, (node) => node.host ?? node.name);
}
