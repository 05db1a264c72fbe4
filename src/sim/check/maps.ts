import { crc32c, utf8 } from '../../base/bytes/index.ts';
import { FIRST_LEVEL } from '../../base/levels/index.ts';
import {
  type ClusterMap,
  crowding,
  type GroupRecord,
  groupsInUse,
  type ReplicaRecord,
  type ShardRecord,
} from '../../state/controller/index.ts';
import { InvariantError } from './raft-invariants.ts';

const FIRST_HASH = '0000000000000000';
/** Only every eighth map is compared between replicas, since this takes long. A difference remains in later maps. */
const COMPARED_EACH = 8;
/** The interval grows by that much for each multiple of this number of tables, so that the cost for each map stays constant. */
const TABLES_PER_INTERVAL = 20;

/**
 * Checks the maps of the controller:
 *
 * - All its replicas have the same map under the same number (S3).
 * - Groups change one replica at a time (G15), on nodes that exist (C5), and replica ids are never used twice (C6).
 * - No host is to have two replicas of a group (C14).
 * - The shards of a table include every hash exactly once, and are on groups that exist (C5).
 */
export class Maps {
  /** The checksums of the maps that are compared, by number. */
  readonly #sums = new Map<number, number>();
  /** The node and group of each replica, by its id. */
  readonly #replicas = new Map<number, string>();
  #last: ClusterMap | undefined;
  /** How often a replica was replaced on the same node. */
  renewals = 0;

  /** Must be called when a replica of the controller has applied something. Throws {@link InvariantError}. */
  look(map: ClusterMap): void {
    const { number } = map;
    if (number === this.#last?.number) return;
    const interval = COMPARED_EACH * (1 + Math.floor(map.tables.length / TABLES_PER_INTERVAL));
    if (number % interval === 0) this.#compare(map);
    if (this.#last && number < this.#last.number) return;
    for (const group of map.groups) this.#checkGroup(map, group);
    checkShards(map);
    this.#last = map;
  }

  #compare(map: ClusterMap): void {
    const { number } = map;
    const sum = crc32c(utf8(canonical(map)));
    const known = this.#sums.get(number) ?? sum;
    if (known !== sum) {
      throw new InvariantError(`[S3] there are two maps with the number ${number}`);
    }
    this.#sums.set(number, sum);
  }

  #checkGroup(map: ClusterMap, group: GroupRecord): void {
    const held = [...group.replicas, ...group.leaving];
    for (const record of held) this.#checkReplica(map, group, record);
    const nodes = new Set(held.map(({ node }) => node));
    if (nodes.size < held.length) {
      throw broken('C5', map, `group ${group.id} has two replicas on one node`);
    }
    const limit = crowding(
      map.nodes,
      group.replicas.map(({ node }) => node),
    );
    if (limit) throw broken('C14', map, `group ${group.id} can have ${limit}`);
    const before = this.#last?.groups.find(({ id }) => id === group.id);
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
    if (added.length > map.number - (this.#last?.number ?? 0)) {
      throw broken('G15', map, `group ${group.id} gets ${added.length} replicas at once`);
    }
  }

  #checkReplica(map: ClusterMap, { id }: GroupRecord, record: ReplicaRecord): void {
    const { replica, node, incarnation } = record;
    const isThere = map.nodes.some((one) => one.name === node && one.incarnation === incarnation);
    if (!isThere) {
      throw broken(
        'C5',
        map,
        `replica ${replica} of group ${id} is on ${node}, which is not in the map`,
      );
    }
    const where = `${id} ${node} ${incarnation}`;
    const known = this.#replicas.get(replica) ?? where;
    if (known !== where) throw broken('C6', map, `replica ${replica} is of ${known}, and ${where}`);
    this.#replicas.set(replica, where);
  }
}

function checkShards(map: ClusterMap): void {
  const inUse = groupsInUse(map);
  for (const id of map.groups.map((group) => group.id)) inUse.delete(id);
  // Shards without a home have group 0.
  inUse.delete(0);
  if (inUse.size > 0) {
    throw broken('C5', map, `shards are on groups that are gone: ${[...inUse].join(', ')}`);
  }
  for (const { spec, status, shards } of map.tables) {
    if (status === 'DELETING') continue;
    if (!covers(shards)) throw broken('C5', map, `the shards of ${spec.name} do not cover it`);
  }
}

function covers(shards: readonly ShardRecord[]): boolean {
  let end = FIRST_HASH;
  for (const { hashStart, hashEnd } of shards) {
    if (hashStart !== end) return false;
    end = hashEnd;
  }
  return end === '';
}

/**
 * Returns the same text for equal maps. If a replica has read its map from the disk, the fields have another order. The maps of the
 * level 1 build have no level.
 */
function canonical(map: ClusterMap): string {
  const { level = FIRST_LEVEL } = map as Partial<ClusterMap>;
  return JSON.stringify({ ...map, level }, (_, value: unknown) =>
    value instanceof Object && !Array.isArray(value)
      ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)))
      : value,
  );
}

function broken(rule: string, { number }: ClusterMap, what: string): InvariantError {
  return new InvariantError(`[${rule}] map ${number}: ${what}`);
}
