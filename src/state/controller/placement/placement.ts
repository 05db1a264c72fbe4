import {
  type ClusterMap,
  CONTROLLER_GROUP,
  type GroupId,
  type GroupRecord,
  type NodeName,
  type NodeRecord,
  type ReplicaRecord,
  type ReplicationFactor,
} from '../types.ts';
import { countHosts } from './hosts.ts';

/** The default number of replicas of a group. */
export const REPLICAS = 3;
export const REPLICATION_FACTORS: readonly ReplicationFactor[] = [REPLICAS, 5];
/** The number of replicas that a group has while all nodes are up. */
export function replicasWanted({
  nodes,
  replicationFactor = REPLICAS,
}: Pick<ClusterMap, 'nodes' | 'replicationFactor'>): number {
  return Math.min(replicationFactor, countHosts(nodes.filter(({ draining }) => !draining)));
}

/** Returns the controller's own group. It is on the first nodes of the list, and has the first replica ids of the cluster. */
export function controllerGroup(
  nodes: readonly NodeRecord[],
  factor: ReplicationFactor = REPLICAS,
): GroupRecord {
  const replicas = nodes.slice(0, factor).map((node, i) => replicaOn(node, i + 1));
  return { ...newGroup(CONTROLLER_GROUP, replicas), joined: false };
}

/**
 * Returns the first data groups. By default, there is one for each node. Each group has its replicas on the node with its number
 * and on the next ones, so that all nodes have the same number of replicas. The first replica of a group should lead it, so that
 * leaders are spread as well.
 */
export function initialGroups(
  nodes: readonly NodeRecord[],
  firstReplica: number,
  groups = nodes.length,
  factor: ReplicationFactor = REPLICAS,
): GroupRecord[] {
  const count = Math.min(factor, nodes.length);
  return Array.from({ length: groups }, (_, g) =>
    newGroup(
      g + 1,
      Array.from({ length: count }, (__, i) =>
        replicaOn(nodes[(g + i) % nodes.length] as NodeRecord, firstReplica + g * count + i),
      ),
    ),
  );
}

/** Returns the nodes that have a replica which may be a member of the group. This includes replicas that are being removed. */
export function replicaNodesOf({ replicas, leaving }: GroupRecord): readonly NodeName[] {
  return [...replicas, ...leaving].map(({ node }) => node);
}

/** Returns the nodes of the controller's own group. */
export function controllerNodesOf({ groups }: Pick<ClusterMap, 'groups'>): readonly NodeName[] {
  const group = groups.find(({ id }) => id === CONTROLLER_GROUP);
  return group ? replicaNodesOf(group) : [];
}

/** Returns a new group with these replicas. */
export function newGroup(id: GroupId, replicas: readonly ReplicaRecord[]): GroupRecord {
  const [changing, joined, retiring] = [false, true, false];
  return { id, replicas, leaving: [], born: replicas, plan: 0, changing, joined, retiring };
}

export function replicaOn(node: NodeRecord, replica: number): ReplicaRecord {
  return { replica, node: node.name, incarnation: node.incarnation };
}
