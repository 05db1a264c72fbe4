import { type GroupRecord, holdersOf, type NodeName } from '../../../state/controller/index.ts';
import type { Replicas } from './replicas.ts';

/**
 * Whether the node `self` reaches a majority of the group's voters. Only a replica knows the voters. For other nodes the result is
 * false if they reach none of the replicas, and otherwise undefined.
 */
export function reachesMajority(
  { self, replicas }: { readonly self: NodeName; readonly replicas: Replicas },
  group: GroupRecord,
  reaches: (node: NodeName) => boolean,
): boolean | undefined {
  const config = replicas.get(group.id)?.raft.config;
  if (!config || config.incoming.length === 0) {
    return holdersOf(group).some((name) => name !== self && reaches(name)) ? undefined : false;
  }
  return [config.incoming, config.outgoing].every((voters) => {
    const nodes = voters.flatMap(({ id }) => replicas.nodeOf(group.id, id) ?? []);
    return voters.length === 0 || 2 * nodes.filter(reaches).length > voters.length;
  });
}
