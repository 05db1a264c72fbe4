import { grouped } from '../../../src/base/collections/index.ts';
import type { NodeStatus } from './status.ts';

/** The nodes of each host. */
export function hostsOf(nodes: readonly NodeStatus[]): ReadonlyMap<string, readonly NodeStatus[]> {
  return grouped(nodes.map((node) => [node.host ?? node.name, node] as const));
}
