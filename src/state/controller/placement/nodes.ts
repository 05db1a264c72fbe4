import { hasRule } from '../../rules/index.ts';
import { type Change, type ControllerState, DONE, LEVEL_TOO_LOW, refused } from '../change.ts';
import type { Command } from '../command.ts';
import { renewedExpiries } from '../tables/expiry-ids.ts';
import { tableChanges } from '../tables/indexes.ts';
import {
  type ClusterMap,
  type GroupId,
  type GroupRecord,
  type MemberRecord,
  NO_GROUP,
  type NodeRecord,
  type RemovedNode,
  type ReplicaRecord,
} from '../types.ts';
import { assignShards } from './assignment.ts';
import { nameAlone, nodesNamed } from './hosts.ts';
import { replicaNodesOf } from './placement.ts';
import { withMovesCancelled } from './steps.ts';

/**
 * The number of map numbers that are skipped when nodes are lost. The lost nodes may have made newer maps than the remaining ones
 * know, and other nodes may have received them. The next map must be newer than all of these. There cannot be more of them than
 * this in the time in which nodes hear a controller that the others do not hear.
 */
export const LOST_MAPS = 1_000;

export function addNode({ map }: ControllerState, { node }: Command<'add-node'>): Change {
  const { name, incarnation, http, peer, zone } = node;
  if (map.removed.some((gone) => gone.incarnation === incarnation)) {
    return refused(`node ${name} was removed from the cluster: an empty data directory may join`);
  }
  if (node.host !== undefined && !hasRule(map.level, 'hosts')) {
    return refused('some nodes of the cluster have a build without --processes');
  }
  const known = map.nodes.find((other) => other.name === name);
  if (known && known.incarnation !== incarnation) {
    return refused(
      `the cluster has a node ${name} with another data directory: remove that one first ` +
        `(flotilla nodes remove ${nameAlone(map.nodes, name)}), or take another name`,
    );
  }
  const twin = map.nodes.find((other) => other.name !== name && other.peer === peer);
  // If two nodes have swapped their addresses, one of them must report it first, and the other one follows (F16).
  const mayBeMoving = known !== undefined && hasRule(map.level, 'address-swaps');
  if (twin && !mayBeMoving)
    return refused(`node ${twin.name} of the cluster has the address ${peer}`);
  if (!known) {
    const nodes = [...map.nodes, { ...node, draining: false, group: 0 }];
    return { ...DONE, head: { map: { ...map, nodes } } };
  }
  const processHttp = hasRule(map.level, 'process-ports') ? node.processHttp : undefined;
  if (hasAddresses(known, { ...node, processHttp })) return DONE;
  const { processHttp: _, ...kept } = known;
  const moved = { ...kept, http, peer, zone, ...(processHttp !== undefined && { processHttp }) };
  const nodes = map.nodes.map((other) => (other === known ? moved : other));
  return { ...DONE, head: { map: { ...map, nodes } } };
}

export function raiseLevel({ map }: ControllerState, command: Command<'raise-level'>): Change {
  const { level, incarnations } = command;
  if (level <= map.level) return DONE;
  const other = map.nodes.find(({ incarnation }) => !incarnations.includes(incarnation));
  if (other) return refused(`node ${other.name} has not said that it knows level ${level}`);
  const raised = { ...map, level };
  return { ...DONE, head: { map: raised }, tables: tableChanges(renewedExpiries(map, raised)) };
}

export function limitBackground(
  { map }: ControllerState,
  command: Command<'limit-background'>,
): Change {
  // Leaders of 0.2.0 propose it at any level.
  if (!hasRule(map.level, 'background-limit')) return refused(LEVEL_TOO_LOW);
  const backgroundLimit = command.bytesPerSecond ?? undefined;
  if (backgroundLimit === map.backgroundLimit) return DONE;
  return { ...DONE, head: { map: { ...map, backgroundLimit } } };
}

export function preferZone({ map }: ControllerState, { zone }: Command<'prefer-zone'>): Change {
  const leaderZone = zone ?? undefined;
  if (leaderZone === map.leaderZone) return DONE;
  const zones = new Set(map.nodes.map((node) => node.zone));
  if (zone !== null && !zones.has(zone))
    return refused(`no node is in the zone ${zone}: the zones are ${[...zones].join(', ')}`);
  return { ...DONE, head: { map: { ...map, leaderZone } } };
}

export function setReplicas({ map }: ControllerState, command: Command<'set-replicas'>): Change {
  if (command.replicas === map.replicationFactor) return DONE;
  return { ...DONE, head: { map: { ...map, replicationFactor: command.replicas } } };
}

export function drainNode(state: ControllerState, { node: name }: Command<'drain-node'>): Change {
  const { map } = state;
  const named = meant(map, map.nodes, name);
  if (named.length === 0) return refused(`there is no node ${name}`);
  if (named.every(({ draining }) => draining)) return DONE;
  if (map.nodes.every((other) => named.includes(other) || other.draining)) {
    return refused(`there is no node that could take over what ${name} has`);
  }
  const nodes = map.nodes.map((node) =>
    named.includes(node) ? { ...node, draining: true } : node,
  );
  return withoutGroupsOf({ ...state, map: { ...map, nodes } }, named);
}

export function undrainNode(
  state: ControllerState,
  { node: name, down = [] }: Command<'undrain-node'>,
): Change {
  const { map } = state;
  const named = meant(map, map.nodes, name);
  if (named.length === 0) return refused(`there is no node ${name}`);
  const drained = named.filter(({ draining }) => draining);
  if (drained.length === 0) return DONE;
  const nodes = map.nodes.map((node) => {
    // If its group is gone already, it may get another one.
    const group = node.group === NO_GROUP ? 0 : node.group;
    return drained.includes(node) ? { ...node, draining: false, group } : node;
  });
  const isTheirs = ({ id }: GroupRecord) => drained.some(({ group }) => group === id);
  const isRetiring = map.groups.some((group) => isTheirs(group) && group.retiring);
  if (hasRule(map.level, 'bounded-groups') && !isRetiring) {
    const names = drained.map((node) => node.name).filter((one) => !down.includes(one));
    return { ...DONE, head: withMovesCancelled({ ...state, map: { ...map, nodes } }, names) };
  }
  const groups = map.groups.map((group) =>
    isTheirs(group) ? { ...group, joined: true, retiring: false } : group,
  );
  return assignShards({ ...state, map: { ...map, nodes } }, groups, {});
}

export function removeNode(state: ControllerState, { node: name }: Command<'remove-node'>): Change {
  const { map } = state;
  const named = meant(map, map.nodes, name);
  if (named.length === 0) {
    const isGone = meant(map, map.removed, name).length > 0;
    return isGone ? DONE : refused(`there is no node ${name}`);
  }
  const held = groupsOn(map, named);
  if (held.length > 0) {
    const what = named.length > 1 ? 'host' : 'node';
    return refused(
      `${what} ${name} holds replicas of ${groupLabels(held)}: drain it first, and wait`,
    );
  }
  return removeMembers(state, named);
}

/** The nodes that a command names. Builds below level 4 know only their exact names. */
function meant<Node extends RemovedNode>(
  { level }: ClusterMap,
  nodes: readonly Node[],
  name: string,
): readonly Node[] {
  if (hasRule(level, 'hosts')) return nodesNamed(nodes, name);
  return nodes.filter((node) => node.name === name);
}

/**
 * Removes lost nodes. Groups that lose some of their replicas continue with the others, and get new ones if there are nodes for
 * them.
 */
export function forgetNodes(state: ControllerState, command: Command<'forget-nodes'>): Change {
  const { map } = state;
  const names = new Set(command.nodes);
  const lost = map.nodes.filter(({ name }) => names.has(name));
  const isLost = ({ node }: ReplicaRecord) => names.has(node);
  const isGone = (group: GroupRecord) => replicaNodesOf(group).every((name) => names.has(name));
  const gone = map.groups.filter(isGone).map(({ id }) => id);
  if (gone.length > 0) {
    return refused(`of ${groupLabels(gone)} nothing is left elsewhere: that data is gone`);
  }
  if (lost.length === 0) {
    const areGone = command.nodes.every((name) => map.removed.some((node) => node.name === name));
    return areGone ? DONE : refused(`there is no node ${command.nodes.join(', ')}`);
  }
  const groups = map.groups.map((group): GroupRecord => {
    if (!replicaNodesOf(group).some((name) => names.has(name))) return group;
    const staying = (records: readonly ReplicaRecord[]) => records.filter((one) => !isLost(one));
    const [replicas, leaving] = [staying(group.replicas), staying(group.leaving)];
    // If only replicas are left that were to be removed, they stay.
    const left = replicas.length > 0 ? { replicas, leaving } : { replicas: leaving, leaving: [] };
    return { ...group, ...left, plan: group.plan + 1, changing: true };
  });
  return { ...removeMembers({ ...state, map: { ...map, groups } }, lost), skips: LOST_MAPS };
}

/** Whether a node has the addresses and the zone of the other record. */
export function hasAddresses(known: NodeRecord, other: NodeRecord): boolean {
  return (['http', 'peer', 'processHttp', 'zone'] as const).every(
    (key) => known[key] === other[key],
  );
}

/** Removes nodes permanently. If a data directory of such a node returns, it is refused with this reason. */
export function removeMembers(state: ControllerState, gone: readonly MemberRecord[]): Change {
  const { map } = state;
  const nodes = map.nodes.filter((node) => !gone.includes(node));
  const removed = [...map.removed, ...gone.map(({ name, incarnation }) => ({ name, incarnation }))];
  return withoutGroupsOf({ ...state, map: { ...map, nodes, removed } }, gone);
}

/** Below level 4, the groups that were created for these nodes go with them. From then on, only their replicas move. */
function withoutGroupsOf(state: ControllerState, gone: readonly MemberRecord[]): Change {
  if (hasRule(state.map.level, 'bounded-groups')) return { ...DONE, head: { map: state.map } };
  const brought = gone.map(({ group }) => group).filter((group) => group > 0);
  const groups = state.map.groups.map((group) =>
    brought.includes(group.id) ? { ...group, joined: false, retiring: true } : group,
  );
  return assignShards(state, groups, {});
}

export function groupLabels(groups: readonly GroupId[]): string {
  return `${groups.length > 1 ? 'groups' : 'group'} ${groups.join(', ')}`;
}

function groupsOn({ groups }: ClusterMap, nodes: readonly MemberRecord[]): number[] {
  const isHeld = (group: GroupRecord) =>
    nodes.some(({ name }) => replicaNodesOf(group).includes(name));
  return groups.filter(isHeld).map(({ id }) => id);
}
