import type { Buggify, Disk } from '../../../base/ports/index.ts';
import type { ReplicaId } from '../../../raft/index.ts';
import {
  type ClusterMap,
  type ConfigNumber,
  controllerGroup,
  type GroupRecord,
  type MemberRecord,
  type NodeName,
  type Patch,
  patchBetween,
  patched,
  type RecordChanges,
  type RemovedNode,
  type ReplicaRecord,
  recordChanges,
  withRecordChanges,
} from '../../../state/controller/index.ts';
import { type ClusterRecord, refusingFullDisk, writeCluster } from './identity.ts';
import { readIfWhole, writeRecord } from './small-file.ts';

const ROSTER_FILE = 'replicas';
const CHANGES_FILE = 'replicas.changes';

/** A roster with fewer groups is always written whole. It has about 100 KB at most. */
const LARGE_GROUPS = 256;
/** The whole roster is written again when the changes since then concern more than this part of its groups. */
const CHANGED_SHARE = 1 / 8;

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
  /** As in the map, so that a node knows it from its start on, even without the controller (A12). */
  readonly requiresKeys?: true | undefined;
}

export const EMPTY_ROSTER: Roster = { number: 0, nodes: [], removed: [], groups: [] };

export function rosterOf({ number, nodes, removed, groups, requiresKeys }: ClusterMap): Roster {
  return { number, nodes, removed, groups, requiresKeys };
}

/** The roster of a new cluster, in which the first nodes have the replicas of the controller. */
export function firstRoster({ nodes, replicas }: ClusterRecord): Roster {
  return {
    ...EMPTY_ROSTER,
    nodes: nodes.map((node) => ({ ...node, draining: false, group: 0 })),
    groups: [controllerGroup(nodes, replicas)],
  };
}

/** How a large roster differs from the one in its file, which has the number `from`. */
interface RosterChanges extends Pick<Roster, 'number'> {
  readonly from: ConfigNumber;
  readonly members?: Patch | undefined;
  readonly groups: RecordChanges<GroupRecord>;
}

/** Reads the roster that the node stored last. Undefined if a file of it is missing or damaged. */
export async function readRoster(disk: Disk): Promise<Roster | undefined> {
  const stored = (await readIfWhole(disk, ROSTER_FILE)) as
    | (Roster & { readonly hasChanges?: true })
    | undefined;
  if (!stored?.hasChanges) return stored;
  const { hasChanges: _, ...base } = stored;
  const changes = (await readIfWhole(disk, CHANGES_FILE)) as RosterChanges | undefined;
  if (changes?.from !== base.number) return changes && base;
  const groups = withRecordChanges(base.groups, changes.groups);
  return { ...base, ...patched(membersOf(base), changes.members), number: changes.number, groups };
}

/** Stores the rosters of a running node. Of a large one it usually writes only the changes (C17). */
export class RosterFile {
  readonly #disk: Disk;
  readonly #buggify: Buggify;
  #written: Roster | undefined;
  /** The roster in the main file, if this process has written it as one that may have changes. */
  #base: Roster | undefined;

  constructor(disk: Disk, buggify: Buggify) {
    this.#disk = disk;
    this.#buggify = buggify;
  }

  /** The roster that this process wrote last. */
  get written(): Roster | undefined {
    return this.#written;
  }

  /**
   * Must not be called while another call is in progress. A large roster is not written for changes that are `isForeign`: they concern only
   * groups on other nodes, whose own rosters have them for `nodes forget`.
   */
  async write(roster: Roster, isForeign = false): Promise<void> {
    const isForced = this.#buggify('node: the roster counts as large');
    const isLarge = isForced || roster.groups.length >= LARGE_GROUPS;
    if (isLarge && isForeign) return;
    const hasSameRights =
      this.#base?.confirmed === roster.confirmed &&
      this.#base?.requiresKeys === roster.requiresKeys;
    const base = isLarge && hasSameRights ? this.#base : undefined;
    const changes = base && changesSince(base, roster);
    const count = changes ? changes.groups.changed.length + changes.groups.gone.length : 0;
    if (changes && (isForced || count <= CHANGED_SHARE * roster.groups.length))
      await writeRecord(this.#disk, CHANGES_FILE, changes);
    else {
      // Changes that the file has are needed until the whole roster is durable. After that they do not fit its number.
      if (isLarge && !this.#base && !(await readIfWhole(this.#disk, CHANGES_FILE)))
        await writeRecord(this.#disk, CHANGES_FILE, changesSince(EMPTY_ROSTER, EMPTY_ROSTER));
      this.#base = undefined;
      await writeRecord(this.#disk, ROSTER_FILE, {
        ...roster,
        ...(isLarge && { hasChanges: true }),
      });
      if (isLarge) this.#base = roster;
    }
    this.#written = roster;
  }
}

function changesSince(base: Roster, roster: Roster): RosterChanges {
  return {
    from: base.number,
    number: roster.number,
    members: patchBetween(membersOf(base), membersOf(roster)),
    groups: recordChanges(base.groups, roster.groups),
  };
}

function membersOf({ nodes, removed }: Roster): Pick<Roster, 'nodes' | 'removed'> {
  return { nodes, removed };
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
    await refusingFullDisk(() => writeRoster(disk, firstRoster(record)));
  }
  await writeCluster(disk, record);
}

/** The replicas that the roster has on a node. */
export function replicasOn({ groups }: Pick<Roster, 'groups'>, self: NodeName): ReplicaId[] {
  return groups.flatMap((group) => replicaRecordOn(group, self)?.replica ?? []);
}

/**
 * Whether a replica that the roster does not name has been removed. That is certain if the roster names a replica with a higher id, since
 * ids only grow. Otherwise the replica may be newer than the roster.
 */
export function isSuperseded({ groups }: Pick<Roster, 'groups'>, replica: ReplicaId): boolean {
  return groups.some(({ replicas, leaving, born }) =>
    [...replicas, ...leaving, ...born].some((record) => record.replica > replica),
  );
}

/** The node's replica of the group. The replica may be about to be removed. */
export function replicaRecordOn(
  { replicas, leaving }: GroupRecord,
  node: NodeName,
): ReplicaRecord | undefined {
  const isThere = (record: ReplicaRecord) => record.node === node;
  return replicas.find(isThere) ?? leaving.find(isThere);
}
