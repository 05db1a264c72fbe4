import { InvariantError } from '../../../base/invariant/index.ts';
import { hasRule } from '../../rules/index.ts';
import { archivingGroups } from '../backups/archives.ts';
import { type Change, type ControllerState, DONE, refused } from '../change.ts';
import type { Command } from '../command.ts';
import { recordWith, withRecordChanges } from '../records.ts';
import { hasSegmentsIn } from '../tables/streams.ts';
import { withTableChanges } from '../tables/table-lookup.ts';
import {
  type ClusterMap,
  type GroupRecord,
  type MemberRecord,
  NO_GROUP,
  type NodeName,
  type Table,
} from '../types.ts';
import { assignShards } from './assignment.ts';
import { hostConflict } from './hosts.ts';
import { newGroup, REPLICAS, replicaOn } from './placement.ts';
import { newestReplica, type Step } from './placement-model.ts';
import { nextSteps, nodesOfNewGroup } from './spread.ts';

/** Takes the next steps of the placement in order. They depend only on the state, so that a repeated command does no harm. */
export function place(state: ControllerState, { down, dead }: Command<'place'>): Change {
  let now = state;
  const changed = new Map<number, { id: number; next: Table | undefined }>();
  const steps = nextSteps(state.map, { down, dead });
  const take = (change: Change) => {
    for (const table of change.tables ?? []) changed.set(table.id, table);
    now = stateAfter(now, change);
  };
  // The assignment goes through all shards, so that from level 9 on it is done once for all new groups.
  const last = steps.findLast(({ kind }) => kind === 'new-group');
  const isOnce = hasRule(state.map.level, 'bounded-plans');
  for (const step of steps) {
    take(taken(now, step));
    if (step.kind === 'new-group' && (step === last || !isOnce))
      take(assignShards(now, now.map.groups, {}));
  }
  if (steps.length === 0) return DONE;
  return { ...DONE, head: now, tables: [...changed.values()] };
}

/** Adds a group because the others have grown too large. It stays empty until shards are moved there by their weights. */
export function addGroup(state: ControllerState, { upTo, down }: Command<'add-group'>): Change {
  const { map } = state;
  if (map.groups.filter(({ joined }) => joined).length >= upTo) return DONE;
  const nodes = nodesOfNewGroup(map, down);
  if (!nodes) return refused('too few nodes are up for a new group');
  const { groups, ...counters } = withGroupOn(state, nodes);
  return { ...DONE, head: { map: { ...map, groups }, ...counters } };
}

/**
 * Returns the change that replaces a replica of a group. `from` and `to` are nodes of the map. Without `from`, a replica is added,
 * and without `to`, one is removed. If both are the same node, the old replica is removed at once, and its removal is not awaited.
 * If a replica on `to` was to be removed, it stays instead.
 */
export function replaceReplica(
  { map, nextReplica }: ControllerState,
  group: GroupRecord,
  from: NodeName | undefined,
  to: NodeName | undefined,
): Change {
  const staying = group.leaving.find(({ node }) => node === to);
  const made = to === undefined || staying ? [] : [replicaOn(nodeOf(map, to), nextReplica)];
  const added = staying ? [staying] : made;
  const isLeaving = ({ node }: { readonly node: NodeName }) => node === from;
  const leaving = from === to ? [] : group.replicas.filter(isLeaving);
  const replicas =
    from === undefined
      ? [...group.replicas, ...added]
      : group.replicas.flatMap((replica) => (isLeaving(replica) ? added : [replica]));
  const next: GroupRecord = {
    ...group,
    replicas,
    leaving: [...group.leaving.filter((replica) => replica !== staying), ...leaving],
    plan: group.plan + 1,
    changing: true,
  };
  const head = { map: withGroup(map, next), nextReplica: nextReplica + made.length };
  return { ...DONE, head };
}

/** Returns the state in which the replicas that are being moved away from these nodes stay there. Their successors leave instead. */
export function withMovesCancelled(
  state: ControllerState,
  from: readonly NodeName[],
): ControllerState {
  let now = state;
  for (const group of state.map.groups) {
    const staying = group.leaving.find(({ node }) => from.includes(node));
    if (!staying || group.retiring) continue;
    const isFull = group.replicas.length >= (state.map.replicationFactor ?? REPLICAS);
    const successor = isFull ? newestReplica(group) : undefined;
    // It is the newest replica that leaves, so nothing is being copied in its place.
    if (isFull && !successor) continue;
    const after = [...group.replicas.filter((replica) => replica !== successor), staying];
    if (
      hostConflict(
        state.map.nodes,
        after.map(({ node }) => node),
      )
    )
      continue;
    now = stateAfter(
      now,
      replaceReplica(now, { ...group, isRedirected: true }, successor?.node, staying.node),
    );
  }
  return now;
}

export function withGroup(map: ClusterMap, next: GroupRecord): ClusterMap {
  return { ...map, groups: withRecordChanges(map.groups, { changed: [next], gone: [] }) };
}

function taken(state: ControllerState, step: Step): Change {
  const { map } = state;
  if (step.kind === 'new-group') return withNewGroup(state, step.nodes);
  const group = recordWith(map.groups, step.group);
  if (!group)
    throw new InvariantError(`step ${JSON.stringify(step)} is for a group that is not there`);
  switch (step.kind) {
    case 'replace':
      return replaceReplica(state, group, step.from, step.to);
    case 'redirect':
      return replaceReplica(state, { ...group, isRedirected: true }, step.from, step.to);
    case 'add':
      return replaceReplica(state, group, undefined, step.to);
    case 'take-away':
      // A group that shrinks waits until most of those that stay work. Below level 10, only a large one does.
      return hasRule(map.level, 'guarded-drains') ||
        (map.replicationFactor !== undefined && group.replicas.length > REPLICAS)
        ? resizeGroup(state, group, { added: [], removed: [step.from] })
        : replaceReplica(state, group, step.from, undefined);
    case 'resize':
      return resizeGroup(state, group, step);
    case 'prefer': {
      const isFirst = ({ node }: { readonly node: NodeName }) => node === step.node;
      const others = group.replicas.filter((replica) => !isFirst(replica));
      const replicas = [...group.replicas.filter(isFirst), ...others];
      return { ...DONE, head: { map: withGroup(map, { ...group, replicas }) } };
    }
    case 'drop-group': {
      // A drain from before level 4 may end after the group has written records. It then stays like a group that has left.
      const groups =
        hasSegmentsIn(map, group.id) ||
        archivingGroups(map).has(group.id) ||
        map.tables.some((table) => table.replication)
          ? withGroup(map, { ...group, retiring: false }).groups
          : map.groups.filter(({ id }) => id !== group.id);
      const nodes = map.nodes.map((node) =>
        node.group === group.id ? { ...node, group: NO_GROUP } : node,
      );
      return { ...DONE, head: { map: { ...map, nodes, groups } } };
    }
  }
}

function resizeGroup(
  state: ControllerState,
  group: GroupRecord,
  { added, removed }: Pick<Step & { readonly kind: 'resize' }, 'added' | 'removed'>,
): Change {
  const { map, nextReplica } = state;
  const made = added.map((name, i) => replicaOn(nodeOf(map, name), nextReplica + i));
  const next: GroupRecord = {
    ...group,
    replicas: [...group.replicas.filter(({ node }) => !removed.includes(node)), ...made],
    leaving: [...group.leaving, ...group.replicas.filter(({ node }) => removed.includes(node))],
    plan: group.plan + 1,
    changing: true,
    // The change may have to wait for any of the replicas, so that each must be replaceable meanwhile.
    isRedirected: true,
  };
  return { ...DONE, head: { map: withGroup(map, next), nextReplica: nextReplica + made.length } };
}

function withNewGroup(state: ControllerState, names: readonly NodeName[]): Change {
  const { map, nextGroup } = state;
  const nodes = map.nodes.map((node) =>
    node.name === names[0] ? { ...node, group: nextGroup } : node,
  );
  const { groups, ...counters } = withGroupOn(state, names);
  return { ...DONE, head: { map: { ...map, nodes, groups }, ...counters } };
}

function withGroupOn({ map, nextGroup, nextReplica }: ControllerState, names: readonly NodeName[]) {
  const replicas = names.map((name, i) => replicaOn(nodeOf(map, name), nextReplica + i));
  const changed = [newGroup(nextGroup, replicas)];
  const groups = withRecordChanges(map.groups, { changed, gone: [] });
  return { groups, nextReplica: nextReplica + names.length, nextGroup: nextGroup + 1 };
}

/** Returns the state after a change. The map keeps its number, since a command may consist of several changes. */
export function stateAfter(
  state: ControllerState,
  { head = {}, tables = [] }: Change,
): ControllerState {
  const changed = tables.flatMap(({ next }) => next ?? []);
  const gone = tables.filter(({ next }) => !next).map(({ id }) => id);
  const map = {
    ...state.map,
    ...head.map,
    tables: withTableChanges(state.map.tables, { changed, gone }),
  };
  return { ...state, ...head, map };
}

function nodeOf({ nodes }: ClusterMap, name: NodeName): MemberRecord {
  const node = nodes.find((other) => other.name === name);
  if (!node) throw new InvariantError(`there is no node ${name} for a replica`);
  return node;
}
