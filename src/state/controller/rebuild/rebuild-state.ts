import type { FeatureLevel } from '../../../base/levels/index.ts';
import type { ControllerState } from '../change.ts';
import { assignShards } from '../placement/assignment.ts';
import { forgetNodes, LOST_MAPS } from '../placement/nodes.ts';
import { replicaOn } from '../placement/placement.ts';
import { stateAfter } from '../placement/steps.ts';
import { recordWith, withRecordChanges } from '../records.ts';
import { withoutLostReplicas } from '../regions/replicas.ts';
import {
  type ClusterMap,
  CONTROLLER_GROUP,
  type ConfigNumber,
  type GroupId,
  type GroupRecord,
  type NodeName,
  type ReplicaRecord,
  type TableId,
} from '../types.ts';
import { type Holdings, maximum } from './holdings.ts';
import { rebuildTables } from './rebuild-tables.ts';
import { withRenewedBackups } from './renew-backups.ts';
import { withRenewedStreams } from './renew-streams.ts';

/** The most ids that one map can use: for a table with 5 local and 20 global indexes, each with 8 shards. */
const TABLES_OF_A_MAP = 26;
const SHARDS_OF_A_MAP = 21 * 8;
/** A map gives each group at most two new replicas, and five to each new group. */
const NEW_REPLICAS_OF_A_MAP = 16;

/** Everything that the surviving nodes know about the cluster. */
export interface SurvivingState {
  readonly lost: readonly NodeName[];
  /** The state of the controller replica from which the cluster continues. */
  readonly controller: ControllerState;
  /** The newest map that any node has in memory. */
  readonly map: ClusterMap;
  /** The newest nodes and groups. Nodes store them, so that they may be newer than `map` after a restart. */
  readonly roster: Pick<ClusterMap, 'number' | 'nodes' | 'removed' | 'groups'>;
  /** The newest map with which any node has confirmed a change of keys or policies (A7). */
  readonly confirmed: ConfigNumber;
  /** The groups that continue with one replica. */
  readonly rescued: readonly {
    readonly group: GroupId;
    readonly node: NodeName;
    readonly replica: number;
  }[];
  /** The groups of which no usable replica is left. */
  readonly gone: readonly GroupId[];
  /** The newest plan for its members that each group has seen. */
  readonly plans: ReadonlyMap<GroupId, number>;
  /** The highest id of a replica that any node or group knows. */
  readonly lastReplica: number;
  readonly holdings: readonly Holdings[];
  /** The highest level that any node has recorded. */
  readonly level: FeatureLevel;
  /** The wall time, in milliseconds since the Unix epoch. */
  readonly now: number;
}

export interface RebuiltState {
  readonly state: ControllerState;
  /** Whether the controller's own map differs from what the nodes know or the groups hold. */
  readonly differs: boolean;
  /** One-line notices for the operator. */
  readonly findings: readonly string[];
}

/** A table up to this id that the newest map does not have was deleted. */
export function lastKnownTable({
  controller,
  map,
}: Pick<SurvivingState, 'controller' | 'map'>): TableId {
  const counted = controller.map.number <= map.number ? controller.nextTable - 1 : 0;
  return Math.max(counted, map.tables.at(-1)?.id ?? 0);
}

/**
 * Computes the state with which the controller continues after the loss of nodes (C10): the newest surviving map, without the lost
 * nodes, and with the shards that the groups really hold. The function is pure.
 */
export function rebuildState(remains: SurvivingState): RebuiltState {
  const { controller, map, roster, holdings, rescued, gone, lost, now } = remains;
  const newest = maximum([
    controller.map.number,
    map.number,
    roster.number,
    remains.confirmed,
    ...holdings.map(({ config }) => config),
  ]);
  const missed = newest - controller.map.number;
  const members = membersOf(remains);
  const isRescued = rescued.some(({ group }) => group === CONTROLLER_GROUP);
  const ids = freshIds(remains, members.groups, missed + (isRescued ? LOST_MAPS : 0));
  const data = members.groups.filter(({ id }) => id !== CONTROLLER_GROUP);
  const groups = {
    left: new Set(data.map(({ id }) => id)),
    rescued: new Set(rescued.map(({ group }) => group)),
    lasting: data.flatMap(({ id, joined }) => (joined ? id : [])),
  };
  const isOutdated = newest > map.number;
  const { tables, differ, findings, ...next } = rebuildTables(
    { ...ids, map: { ...map, ...members } },
    { holdings, groups, lastKnownTable: lastKnownTable(remains), isOutdated, now },
  );
  const level = Math.max(map.level, controller.map.level, remains.level);
  const number = newest + LOST_MAPS + 1;
  let state = { ...ids, ...next, map: { ...map, ...members, number, level, tables } };
  state = stateAfter(state, forgetNodes(state, { kind: 'forget-nodes', nodes: lost }));
  state = withOthersReplaced(state, rescued);
  state = stateAfter(state, assignShards(state, state.map.groups, {}));
  const lostGroups = new Set([...groups.rescued, ...gone]);
  const isLost = (group: GroupId) => lostGroups.has(group);
  const survey = { before: map, isLost, isOutdated, now };
  const renewed = withRenewedStreams(state, survey);
  const backups = withRenewedBackups(renewed.state, survey);
  const hasLostData = isOutdated || missed > 0 || gone.length > 0 || rescued.length > 0;
  const replicas = hasLostData ? withoutLostReplicas(backups.state) : { ...backups, findings: [] };
  const rights =
    remains.confirmed > map.number
      ? ['the latest changes of keys and policies are lost: repeat them, revocations first']
      : [];
  return {
    state: replicas.state,
    differs: differ || missed > 0 || gone.length > 0,
    findings: [
      ...findings,
      ...renewed.findings,
      ...backups.findings,
      ...replicas.findings,
      ...rights,
    ],
  };
}

/** The newest nodes and groups, without the groups that are gone. Each group gets a plan that is newer than any that it has seen. */
function membersOf(remains: SurvivingState): Pick<ClusterMap, 'nodes' | 'removed' | 'groups'> {
  const { map, roster, plans } = remains;
  const gone = new Set(remains.gone);
  const rescued = new Map(remains.rescued.map((one) => [one.group, one]));
  const { nodes, removed, groups } = roster.number > map.number ? roster : map;
  const planned = (group: GroupRecord): GroupRecord => {
    const seen = plans.get(group.id) ?? 0;
    const rescue = rescued.get(group.id);
    if (!rescue && seen <= group.plan) return group;
    const next = { ...group, plan: Math.max(seen, group.plan) + 1, changing: true };
    const node = nodes.find(({ name }) => name === rescue?.node);
    const records = [...group.replicas, ...group.leaving];
    if (!rescue || !node || records.some(({ replica }) => replica === rescue.replica)) return next;
    // The map has replaced the replica that is now the only one with the data.
    const isElsewhere = (record: { readonly node: NodeName }) => record.node !== node.name;
    const replicas = [replicaOn(node, rescue.replica), ...group.replicas.filter(isElsewhere)];
    return { ...next, replicas, leaving: group.leaving.filter(isElsewhere) };
  };
  return {
    // A node whose own group is gone gets a new one.
    nodes: nodes.map((node) => (gone.has(node.group) ? { ...node, group: 0 } : node)),
    removed,
    groups: groups.filter(({ id }) => !gone.has(id)).map(planned),
  };
}

/**
 * Gives each rescued group new replicas in place of all but the one with which it continues. They may have committed entries that this one
 * lacks, so that Raft could never bring them up to date. Those that were to be removed get no successors.
 */
function withOthersReplaced(
  state: ControllerState,
  rescued: SurvivingState['rescued'],
): ControllerState {
  const { map } = state;
  let { nextReplica } = state;
  const changed = rescued.flatMap(({ group: id, replica: kept }): GroupRecord[] => {
    const group = recordWith(map.groups, id);
    const isKept = ({ replica }: ReplicaRecord) => replica === kept;
    if (!group || ![...group.replicas, ...group.leaving].some(isKept)) return [];
    const first = nextReplica;
    const replicas = group.replicas.map((record) =>
      isKept(record) ? record : { ...record, replica: nextReplica++ },
    );
    return [
      {
        ...group,
        replicas,
        leaving: group.leaving.filter(isKept),
        // Otherwise only the newest replica would be replaced if its node failed before the change is complete.
        ...(nextReplica - first > 1 && { isRedirected: true }),
      },
    ];
  });
  const groups = withRecordChanges(map.groups, { changed, gone: [] });
  return { ...state, nextReplica, map: { ...map, groups } };
}

/** Returns ids above all that are in use, with a margin for the given number of maps that the controller has not seen (C6, S6). */
function freshIds(
  { controller, map, holdings, lastReplica, gone }: SurvivingState,
  groups: readonly GroupRecord[],
  unseenMaps: number,
): Omit<ControllerState, 'map'> {
  const held = holdings.flatMap(({ shards }) => shards);
  const indexes = held.flatMap(({ settings }) => [
    ...settings.localIndexes,
    ...settings.globalIndexes,
  ]);
  const replicas = groups.flatMap((group) => [...group.replicas, ...group.leaving, ...group.born]);
  const after = (next: number, perMap: number, used: readonly number[]) =>
    Math.max(next + perMap * unseenMaps, maximum(used) + 1);
  return {
    nextTable: after(controller.nextTable, TABLES_OF_A_MAP, [
      ...[...map.tables, ...indexes].map(({ id }) => id),
      ...held.map(({ table }) => table),
      ...holdings.flatMap(({ dropped = [] }) => dropped),
    ]),
    nextShard: after(
      controller.nextShard,
      SHARDS_OF_A_MAP,
      held.map(({ id }) => id),
    ),
    nextReplica: after(controller.nextReplica, 2 * groups.length + NEW_REPLICAS_OF_A_MAP, [
      lastReplica,
      ...replicas.map(({ replica }) => replica),
    ]),
    // Operators may choose the numbers of groups, so that the unseen ones follow the highest that is known.
    nextGroup:
      after(controller.nextGroup, 0, [...gone, ...groups.map(({ id }) => id)]) + unseenMaps,
  };
}
