import type { Disk } from '../../../base/ports/index.ts';
import type { ReplicaId } from '../../../raft/index.ts';
import {
  type ClusterMap,
  type ConfigNumber,
  controllerGroup,
  type GroupRecord,
  type MemberRecord,
  type NodeName,
  type RemovedNode,
  type ReplicaRecord,
} from '../../../state/controller/index.ts';
import { type ClusterRecord, whereThereIsRoom, writeCluster } from './identity.ts';
import { readIfWhole, writeRecord } from './small-file.ts';

const ROSTER_FILE = 'replicas';

/**
 * A node's locally stored view of the cluster: the nodes with their addresses, and which node has which replica, those of the
 * controller included (C6). It has the number of the map that it was made from. Only a newer one replaces it, in memory and on the
 * disk (C4).
 */
export interface Roster {
  readonly number: ConfigNumber;
  readonly nodes: readonly MemberRecord[];
  readonly removed: readonly RemovedNode[];
  readonly groups: readonly GroupRecord[];
  /** The newest map with which this node has confirmed a change of keys. It uses the keys of no older one (A7). */
  readonly confirmed?: ConfigNumber;
}

export const EMPTY_ROSTER: Roster = { number: 0, nodes: [], removed: [], groups: [] };

export function rosterOf({ number, nodes, removed, groups }: ClusterMap): Roster {
  return { number, nodes, removed, groups };
}

/** The roster of a new cluster, in which the first nodes have the replicas of the controller. */
export function firstRoster({ nodes }: ClusterRecord): Roster {
  return {
    ...EMPTY_ROSTER,
    nodes: nodes.map((node) => ({ ...node, draining: false, group: 0 })),
    groups: [controllerGroup(nodes)],
  };
}

/** Reads the roster that the node stored last. Undefined if the file is missing or damaged. */
export async function readRoster(disk: Disk): Promise<Roster | undefined> {
  return (await readIfWhole(disk, ROSTER_FILE)) as Roster | undefined;
}

export function writeRoster(disk: Disk, roster: Roster): Promise<void> {
  return writeRecord(disk, ROSTER_FILE, roster);
}

/**
 * Records that the node belongs to a cluster. The roster is written first, unless the node has one from joining. A cluster record without a
 * roster therefore means that the roster was lost.
 */
export async function persistCluster(
  disk: Disk,
  known: Roster,
  record: ClusterRecord,
): Promise<void> {
  if (known.nodes.length === 0) {
    await whereThereIsRoom(() => writeRoster(disk, firstRoster(record)));
  }
  await writeCluster(disk, record);
}

/** The replicas that the roster has on a node. */
export function replicasOn({ groups }: Pick<Roster, 'groups'>, self: NodeName): ReplicaId[] {
  return groups.flatMap((group) => recordOn(group, self)?.replica ?? []);
}

/**
 * Whether a replica that the roster does not name has been removed. That is certain if the roster names a replica with a higher id, since
 * ids only grow. Otherwise the replica may be newer than the roster.
 */
export function isFollowed({ groups }: Pick<Roster, 'groups'>, replica: ReplicaId): boolean {
  return groups.some(({ replicas, leaving, born }) =>
    [...replicas, ...leaving, ...born].some((record) => record.replica > replica),
  );
}

/** The node's replica of the group. The replica may be about to be removed. */
export function recordOn(
  { replicas, leaving }: GroupRecord,
  node: NodeName,
): ReplicaRecord | undefined {
  return [...replicas, ...leaving].find((record) => record.node === node);
}
