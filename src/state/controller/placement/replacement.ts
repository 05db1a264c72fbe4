import { type Change, type ControllerState, DONE, refused } from '../change.ts';
import type { Command } from '../command.ts';
import { withRecordChanges } from '../records.ts';
import type { ClusterMap, GroupRecord, MemberRecord, NodeRecord, ReplicaRecord } from '../types.ts';
import { groupLabels, removeMembers } from './nodes.ts';
import { replicaNodesOf, replicaOn } from './placement.ts';

// A node with an empty directory takes the place of its former self (C18).

/** A refusal names at most this many groups. */
const NAMED_GROUPS_MAX = 8;

/**
 * The members whose place a node would take: the one of its name, and for the first node of a host also the processes that the host no longer
 * runs. The others of the host take their own places.
 */
export function replacedMembers(
  { nodes }: Pick<ClusterMap, 'nodes'>,
  { name }: NodeRecord,
  processes: number,
): readonly MemberRecord[] {
  const isAbandoned = (other: NodeRecord) =>
    other.host === name && Number(other.name.slice(name.length + 1)) > processes;
  return nodes.filter((other) => other.name === name || isAbandoned(other));
}

/**
 * Why the command must wait. A removed directory never returns, so that no group may need it. The map has the voters that a group is to
 * have. Only its leader knows those that it has now, and must have confirmed their majority under the same plan.
 */
export function replacementObstacle(
  map: ClusterMap,
  { node, former, down, confirmed }: Command<'replace-node'>,
): string | undefined {
  const known = map.nodes.find(({ name }) => name === node.name);
  const gone = map.nodes.filter(({ incarnation }) => former.includes(incarnation));
  if (!known || !gone.includes(known)) return `node ${node.name} has changed meanwhile`;
  if (map.removed.some(({ incarnation }) => incarnation === node.incarnation))
    return 'this data directory was removed from the cluster';
  if (known.host !== node.host) return `the cluster has a node ${node.name} on another host`;
  const twin = map.nodes.find((other) => !gone.includes(other) && other.peer === node.peer);
  if (twin) return `node ${twin.name} of the cluster has the address ${node.peer}`;
  const lost = new Set(gone.map(({ name }) => name));
  const missing = new Set([...lost, ...down]);
  const plans = new Map(confirmed);
  const weak = map.groups.filter((group) => {
    const working = group.replicas.filter((replica) => !missing.has(replica.node));
    if (2 * working.length <= group.replicas.length) return true;
    return (
      replicaNodesOf(group).some((name) => lost.has(name)) && plans.get(group.id) !== group.plan
    );
  });
  if (weak.length === 0) return undefined;
  const named = groupLabels(weak.slice(0, NAMED_GROUPS_MAX).map(({ id }) => id));
  const more = weak.length > NAMED_GROUPS_MAX ? ' and others' : '';
  const others = [...new Set(weak.flatMap(replicaNodesOf))].filter(
    (name) => missing.has(name) && !lost.has(name),
  );
  const cause = others.length > 0 ? ` and ${others.sort().join(', ')}` : '';
  // A replica that is being removed does not count, although it still votes.
  const leaving = new Set(weak.flatMap((group) => group.leaving.map((replica) => replica.node)));
  const drained = map.nodes.find(
    ({ name, draining }) => draining && leaving.has(name) && !missing.has(name),
  );
  const remedy = drained
    ? `Cancel the drain of ${drained.name} until this node has caught up (flotilla nodes undrain ${drained.host ?? drained.name})`
    : 'Bring back the missing nodes or their data directories (docs/repair.md)';
  return `there is no majority in ${named}${more} without ${node.name}${cause}. ${remedy}`;
}

/** Removes the former selves, adds the node in their place, and renews their replicas on it, all in one map. */
export function replaceNode(state: ControllerState, command: Command<'replace-node'>): Change {
  const { map } = state;
  const { node, former } = command;
  if (map.nodes.some(({ incarnation }) => incarnation === node.incarnation)) return DONE;
  const obstacle = replacementObstacle(map, command);
  if (obstacle !== undefined) return refused(obstacle);
  const gone = map.nodes.filter(({ incarnation }) => former.includes(incarnation));
  const isLost = ({ incarnation }: ReplicaRecord) => former.includes(incarnation);
  let { nextReplica } = state;
  const changed = map.groups
    .filter(({ replicas, leaving }) => replicas.some(isLost) || leaving.some(isLost))
    .map((group): GroupRecord => {
      const first = group.replicas.find(isLost);
      return {
        ...group,
        replicas: group.replicas.flatMap((replica) => {
          if (replica === first) return replicaOn(node, nextReplica++);
          return isLost(replica) ? [] : replica;
        }),
        leaving: group.leaving.filter((replica) => !isLost(replica)),
        plan: group.plan + 1,
        changing: true,
        // The change that is in progress may be waiting for another new replica.
        ...(group.changing && { isRedirected: true }),
      };
    });
  const groups = withRecordChanges(map.groups, { changed, gone: [] });
  // A drain goes on, since the operator still wants it.
  const nodes = map.nodes.flatMap((old) =>
    old.name === node.name ? [old, { ...node, draining: old.draining, group: old.group }] : old,
  );
  const { head } = removeMembers({ ...state, map: { ...map, nodes, groups } }, gone);
  return { ...DONE, head: { ...head, nextReplica } };
}
