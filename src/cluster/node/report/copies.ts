import { grouped } from '../../../base/collections/index.ts';
import {
  type ClusterMap,
  CONTROLLER_GROUP,
  type GroupId,
  joiningReplicas,
  type NodeName,
  replicaNodesOf,
  replicasWanted,
} from '../../../state/controller/index.ts';

/** A node's report on the snapshots that it is receiving. */
export interface IncomingSnapshots {
  readonly bytesPerSecond: number;
  /** The bytes that have arrived, by group. */
  readonly bytes: Readonly<Record<GroupId, number>>;
  /** The groups whose snapshots do not fit on its disk. */
  readonly withoutRoom?: readonly GroupId[];
}

/** The progress of copying replicas. The sizes are estimates. */
export interface CopyProgress {
  readonly groups: number;
  readonly bytesLeft: number;
  readonly bytesPerSecond: number;
  /** Null while nothing arrives, or a copy does not fit. */
  readonly secondsLeft: number | null;
  /** The groups whose copies do not fit on the disk of their receiver. Undefined if there are none. */
  readonly withoutRoom?: readonly GroupId[];
}

/** A leader's report on its group. */
export interface LedReport {
  readonly voters: readonly NodeName[];
  readonly sums?: { readonly items: number; readonly bytes: number };
  /** The last entry of the snapshot that each node gets, or 0 while it waits for one. */
  readonly needSnapshots?: Readonly<Record<NodeName, number>>;
}

/** Key, header and JSON of an item take about this much in a snapshot, beyond its size by DynamoDB's rules. */
const ITEM_BYTES = 80;

/** Finds out what is left to copy, for the nodes that get replicas and for those that are drained. */
export function copyProgressIn(
  map: ClusterMap,
  reportOf: (group: GroupId) => LedReport | undefined,
  arrivalsAt: (node: NodeName) => IncomingSnapshots | undefined,
  appliedAt: (node: NodeName, group: GroupId) => number,
) {
  const { nodes, groups, replicationFactor } = map;
  const sizes = new Map<GroupId, number>();
  for (const { id } of groups) {
    const sums = reportOf(id)?.sums;
    if (sums) sizes.set(id, sums.bytes + ITEM_BYTES * sums.items);
  }
  // Only its leader reports the size of a group. One without a leader would otherwise look as if it had been copied.
  const meanSize = Math.round(sum([...sizes.values()]) / Math.max(1, sizes.size));
  const sizeOf = (group: GroupId) =>
    group === CONTROLLER_GROUP ? 0 : (sizes.get(group) ?? meanSize);
  const copies = groups.flatMap((record) => {
    const { voters = [], needSnapshots = {} } = reportOf(record.id) ?? {};
    const planned = joiningReplicas(record)
      .map(({ node }) => node)
      .filter((node) => !voters.includes(node));
    // A new replica has applied nothing until it has its snapshot. The receiver knows before the leader that one is installed.
    const indexes = new Map(planned.map((node) => [node, 1]));
    // After a refusal, the leader probes the follower again, and does not report it until its next offer.
    for (const node of voters)
      if (arrivalsAt(node)?.withoutRoom?.includes(record.id)) indexes.set(node, 0);
    for (const [node, index] of Object.entries(needSnapshots)) indexes.set(node, index);
    return [...indexes].map(([to, index]) => {
      const isInstalled = index > 0 && appliedAt(to, record.id) >= index;
      const arrived = isInstalled ? sizeOf(record.id) : (arrivalsAt(to)?.bytes[record.id] ?? 0);
      return { group: record.id, to, bytesLeft: Math.max(0, sizeOf(record.id) - arrived) };
    });
  });
  const progressOf = (count: number, bytesLeft: number, begun: typeof copies) => {
    const receivers = begun.map(({ to }) => to);
    const withoutRoom = begun
      .filter(({ group, to }) => arrivalsAt(to)?.withoutRoom?.includes(group))
      .map(({ group }) => group);
    const bytesPerSecond = Math.round(
      sum([...new Set(receivers)].map((to) => arrivalsAt(to)?.bytesPerSecond ?? 0)),
    );
    const secondsLeft =
      bytesPerSecond > 0 && withoutRoom.length === 0 ? Math.ceil(bytesLeft / bytesPerSecond) : null;
    return {
      groups: count,
      bytesLeft,
      bytesPerSecond,
      secondsLeft,
      ...(withoutRoom.length > 0 && { withoutRoom }),
    } satisfies CopyProgress;
  };
  const byReceiver = Map.groupBy(copies, (copy) => copy.to);
  const byGroup = Map.groupBy(copies, (copy) => copy.group);
  const drained = new Set(nodes.flatMap(({ name, draining }) => (draining ? name : [])));
  const heldBy = grouped(
    (drained.size > 0 ? groups : []).flatMap((group) =>
      [...new Set(replicaNodesOf(group))].flatMap((node) =>
        drained.has(node) ? [[node, group] as const] : [],
      ),
    ),
  );
  return {
    /** Undefined if the node gets nothing. */
    to(node: NodeName): CopyProgress | undefined {
      const own = byReceiver.get(node);
      if (!own) return undefined;
      return progressOf(own.length, sum(own.map(({ bytesLeft }) => bytesLeft)), own);
    },
    /** The groups that have yet to get the chosen number of replicas. Undefined if there are none. */
    resizing(): CopyProgress | undefined {
      if (replicationFactor === undefined) return undefined;
      const wanted = replicasWanted(map);
      const isOff = (count: number) => count < wanted || count > replicationFactor;
      // While a replica only moves, the voters of both halves of a joint configuration are one too many.
      const left = groups.filter(({ id, replicas, isRedirected, retiring }) => {
        const voters = (isRedirected && reportOf(id)?.voters) || replicas;
        return !retiring && (isOff(replicas.length) || isOff(voters.length));
      });
      if (left.length === 0) return undefined;
      const begun = left.flatMap(({ id }) => byGroup.get(id) ?? []);
      const bytes = [
        ...begun.map(({ bytesLeft }) => bytesLeft),
        ...left.map(({ id, replicas }) => sizeOf(id) * Math.max(0, wanted - replicas.length)),
      ];
      return progressOf(left.length, sum(bytes), begun);
    },
    /** The data that must still be copied elsewhere from a node that is being drained. */
    from(node: NodeName): CopyProgress {
      const held = heldBy.get(node) ?? [];
      const begun = held.flatMap(({ id }) => byGroup.get(id) ?? []).filter(({ to }) => to !== node);
      const waiting = held.filter(({ replicas }) => replicas.some((one) => one.node === node));
      const bytes = [
        ...begun.map(({ bytesLeft }) => bytesLeft),
        ...waiting.map(({ id }) => sizeOf(id)),
      ];
      return progressOf(held.length, sum(bytes), begun);
    },
  };
}

export function sum(numbers: readonly number[]): number {
  return numbers.reduce((a, b) => a + b, 0);
}
