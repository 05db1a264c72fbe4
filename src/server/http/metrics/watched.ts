import {
  CONTROLLER_GROUP,
  type GroupId,
  type GroupRecord,
  type MemberRecord,
  replicaNodesOf,
} from '../../../state/controller/index.ts';

/** In a cluster of up to this many nodes, each has series for all others. */
const ALL_PAIRS_NODES = 64;

export interface Watched {
  readonly nodes: readonly MemberRecord[];
  readonly groups: readonly GroupRecord[];
}

/**
 * The nodes and groups for which a node has series. If all reported on all, 500 nodes would have half a million. In a large cluster only
 * the nodes of the controller do, so that the alerts miss nothing. The others report on their own groups and on the controller's.
 */
export function watchedBy(
  nodes: readonly MemberRecord[],
  groups: readonly GroupRecord[],
  hasReplica: (group: GroupId) => boolean,
): Watched {
  if (nodes.length <= ALL_PAIRS_NODES || hasReplica(CONTROLLER_GROUP)) return { nodes, groups };
  const own = groups.filter(({ id }) => id === CONTROLLER_GROUP || hasReplica(id));
  const partners = new Set(own.flatMap(replicaNodesOf));
  return { nodes: nodes.filter(({ name }) => partners.has(name)), groups: own };
}
