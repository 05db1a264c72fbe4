import {
  type ClusterMap,
  checksumOf,
  EMPTY_MAP,
  type GroupId,
  type GroupRecord,
  hostConflict,
  type MemberRecord,
  type NodeName,
  type ReplicaRecord,
  recordChanges,
  recordWith,
  type ShardRecord,
  type Table,
} from '../../state/controller/index.ts';
import { FIRST_HASH, isLongBound } from '../../state/item/index.ts';
import { InvariantError } from './raft-invariants.ts';

/** In a larger cluster, only one map is compared for each multiple of this number of records. A difference remains in later maps. */
const RECORDS_PER_INTERVAL = 1_000;

/**
 * Checks the maps of the controller:
 *
 * - All its replicas have the same map under the same number (S3), and so do the nodes that get it in pieces (C17).
 * - Groups change one replica at a time (G15), or grow by two towards five (C16), on nodes that exist (C5), and replica ids are never used twice (C6).
 * - No host is to have two replicas of a group (C14).
 * - The shards of a table include every hash exactly once, and are on groups that exist (C5).
 */
export class Maps {
  /** The checksums of the maps that are compared, by number. */
  readonly #sums = new Map<number, number>();
  /** The node and group of each replica, by its id. */
  readonly #replicas = new Map<number, string>();
  #last: ClusterMap | undefined;
  #nodes = new Map<NodeName, MemberRecord>();
  /** How often a replica was replaced on the same node. */
  renewals = 0;

  /** Must be called when a replica of the controller has applied something. Throws {@link InvariantError}. */
  look(map: ClusterMap): void {
    const { number } = map;
    if (number === this.#last?.number) return;
    const last = this.#last ?? EMPTY_MAP;
    const records = last.tables.reduce(
      (sum, { shards }) => sum + shards.length,
      last.groups.length,
    );
    if (number % (1 + Math.floor(records / RECORDS_PER_INTERVAL)) === 0) this.compare(map);
    if (number < last.number) return;
    // Whatever is the same object as in the last map has been checked with it.
    const groups = recordChanges(last.groups, map.groups);
    if (map.nodes !== last.nodes) this.#nodes = new Map(map.nodes.map((node) => [node.name, node]));
    const hasOtherNodes = last.nodes.some(({ name, incarnation, host }) => {
      const node = this.#nodes.get(name);
      return node?.incarnation !== incarnation || node.host !== host;
    });
    for (const group of hasOtherNodes ? map.groups : groups.changed) this.#checkGroup(map, group);
    const tables =
      groups.gone.length > 0 ? map.tables : recordChanges(last.tables, map.tables).changed;
    for (const table of tables)
      checkShards(
        map,
        table,
        groups.gone.length > 0 ? undefined : recordWith(last.tables, table.id),
      );
    this.#last = map;
  }

  /** Throws {@link InvariantError} if another map has been seen with the same number. */
  compare(map: ClusterMap): void {
    const { number } = map;
    if (!number) return;
    const sum = checksumOf(map);
    if (this.#sums.getOrInsert(number, sum) !== sum) {
      throw new InvariantError(`[S3] there are two maps with the number ${number}`);
    }
  }

  #checkGroup(map: ClusterMap, group: GroupRecord): void {
    const held = [...group.replicas, ...group.leaving];
    for (const record of held) this.#checkReplica(map, group, record);
    const nodes = new Set(held.map(({ node }) => node));
    if (nodes.size < held.length) {
      throw broken('C5', map, `group ${group.id} has two replicas on one node`);
    }
    const limit = hostConflict(
      group.replicas.flatMap(({ node }) => this.#nodes.get(node) ?? []),
      group.replicas.map(({ node }) => node),
    );
    if (limit) throw broken('C14', map, `group ${group.id} can have ${limit}`);
    const before = recordWith(this.#last?.groups ?? [], group.id);
    if (!before) return;
    // Each map is the result of one decision, which gives a group at most one new replica.
    const had = new Set(before.replicas.map(({ replica }) => replica));
    const added = group.replicas.filter(({ replica }) => !had.has(replica));
    this.renewals += added.filter(({ node }) =>
      before.replicas.some((record) => record.node === node),
    ).length;
    const isOther = added.length > 0 || group.replicas.length < before.replicas.length;
    if (group.plan < before.plan || (isOther && group.plan === before.plan)) {
      throw broken('C4', map, `group ${group.id} has other replicas by the same plan`);
    }
    const maps = map.number - (this.#last?.number ?? 0);
    // Maps that were skipped may have had five replicas and three again.
    const mayGrow =
      maps > 1
        ? map.replicationFactor !== undefined
        : map.replicationFactor === 5 &&
          before.replicas.length === 3 &&
          group.replicas.length === 5;
    if (added.length > (mayGrow ? 2 : 1) * maps) {
      throw broken('G15', map, `group ${group.id} gets ${added.length} replicas at once`);
    }
  }

  #checkReplica(map: ClusterMap, { id }: GroupRecord, record: ReplicaRecord): void {
    const { replica, node, incarnation } = record;
    if (this.#nodes.get(node)?.incarnation !== incarnation) {
      throw broken(
        'C5',
        map,
        `replica ${replica} of group ${id} is on ${node}, which is not in the map`,
      );
    }
    const where = `${id} ${node} ${incarnation}`;
    const known = this.#replicas.getOrInsert(replica, where);
    if (known !== where) throw broken('C6', map, `replica ${replica} is of ${known}, and ${where}`);
  }
}

/** `before` is a version of the table that has passed. */
function checkShards(map: ClusterMap, table: Table, before: Table | undefined): void {
  const { spec, status, shards, indexOf } = table;
  if (shards === before?.shards && status === before.status) return;
  const known = new Set(map.groups.length < shards.length ? map.groups.map(({ id }) => id) : []);
  // Shards without a home have group 0.
  const isGone = (id: GroupId) => id !== 0 && !known.has(id) && !recordWith(map.groups, id);
  for (const { id, group, movingTo, home } of shards) {
    if (isGone(group) || isGone(movingTo) || isGone(home))
      throw broken('C5', map, `shards are on groups that are gone: shard ${id} is one of them`);
  }
  if (indexOf === undefined && shards.some(({ hashStart }) => isLongBound(hashStart)))
    throw broken('I12', map, `${spec.name} has a long bound`);
  if (status !== 'DELETING' && !covers(shards))
    throw broken('C5', map, `the shards of ${spec.name} do not cover it`);
}

function covers(shards: readonly ShardRecord[]): boolean {
  let end = FIRST_HASH;
  for (const { hashStart, hashEnd } of shards) {
    if (hashStart !== end) return false;
    end = hashEnd;
  }
  return end === '';
}

function broken(rule: string, { number }: ClusterMap, what: string): InvariantError {
  return new InvariantError(`[${rule}] map ${number}: ${what}`);
}
