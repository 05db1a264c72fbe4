import { derived } from '../../../base/collections/index.ts';
import {
  type ClusterMap,
  findShard,
  type GroupId,
  lookupOf,
  type ShardId,
  type ShardRecord,
  successorsIn,
  type Table,
} from '../../../state/controller/index.ts';
import { type ShownRange, shownRange } from '../../../state/item/index.ts';
import type { DataMachine } from '../../../state/store/index.ts';

/** A range of a table that no group serves (C10). */
export interface Hole extends ShownRange {
  readonly table: string;
  readonly shard: ShardId;
  readonly group: GroupId;
  /**
   * - `lost`: a recovery found no complete copy. The range waits for the operator.
   * - `recovering`: its group counts the items, and serves it afterwards.
   * - `missing`: the map gives the shard to a group that does not have it.
   */
  readonly state: 'lost' | 'recovering' | 'missing';
}

/** The number of a table's shards that wait for `shards reopen`. */
export interface LostShards {
  readonly table: string;
  readonly shards: number;
}

export function lostShardsIn({ tables }: ClusterMap): readonly LostShards[] {
  const lookup = lookupOf(tables);
  return lookup.changing().flatMap(({ id, spec, status }) => {
    const { length } = lookup.restless(id, ({ state }) => state === 'lost');
    return length > 0 && status !== 'DELETING' ? { table: spec.name, shards: length } : [];
  });
}

export interface MissingShards {
  readonly group: GroupId;
  readonly shards: readonly ShardId[];
}

/** The shards that each group has or gets, without those of tables that are being deleted. */
const shardsByGroup = derived((tables: readonly Table[]) => {
  const byGroup = new Map<GroupId, ShardRecord[]>();
  const add = (group: GroupId, record: ShardRecord) =>
    byGroup.get(group)?.push(record) ?? byGroup.set(group, [record]);
  for (const { status, shards } of tables) {
    for (const record of status === 'DELETING' ? [] : shards) {
      add(record.group, record);
      if (record.movingTo !== 0) add(record.movingTo, record);
    }
  }
  return byGroup;
});

/**
 * The shards that the map gives or moves to a group, and that its state lacks. The state must be that of a leader which has applied
 * everything. The first call for a map goes through all tables, so that it is done only on request (C9). Returns undefined if the
 * group has applied a newer map than this one.
 */
export function missingShards(
  { number, tables }: ClusterMap,
  group: GroupId,
  machine: DataMachine,
): readonly ShardId[] | undefined {
  if (machine.config > number) return undefined;
  const isHeld = ({ id, epoch }: Pick<ShardRecord, 'id' | 'epoch'>) => {
    const shard = machine.shard(id);
    return shard?.epoch === epoch && (shard.state === 'serving' || shard.state === 'fenced');
  };
  const missing: ShardId[] = [];
  for (const record of shardsByGroup(tables).get(group) ?? []) {
    const { id, epoch, movingTo } = record;
    if (movingTo === group && !isHeld({ id, epoch: epoch + 1 })) missing.push(id);
    if (record.group !== group || record.state !== 'serving' || isHeld(record)) continue;
    const table = lookupOf(tables).withShard(id);
    const made = table
      ? successorsIn(table, record).filter(({ parents }) => parents.includes(id))
      : [];
    if (made.length === 0 || !made.every(isHeld)) missing.push(id);
  }
  return missing;
}

/** The holes that the map has, and those that the leaders of the groups report. */
export function holesIn(map: ClusterMap, missing: readonly MissingShards[]): readonly Hole[] {
  const holeOf = ({ spec }: Table, record: ShardRecord, state: Hole['state']): Hole => {
    const { id: shard, group } = record;
    return { table: spec.name, shard, ...shownRange(record), group, state };
  };
  const living = lookupOf(map.tables)
    .changing()
    .filter(({ status }) => status !== 'DELETING');
  const marked = living.flatMap((table) =>
    table.shards.flatMap((record) => {
      const { state } = record;
      return state === 'lost' || state === 'recovering' ? holeOf(table, record, state) : [];
    }),
  );
  const lacking = new Map(missing.map(({ group, shards }) => [group, shards]));
  const unmarked = missing.flatMap(({ group, shards }) =>
    shards.flatMap((shard) => {
      const found = findShard(map, shard);
      if (found?.record.group !== group) return [];
      // After a recovery, the map may have yet to learn that a move has ended.
      const { movingTo } = found.record;
      return movingTo === 0 || lacking.get(movingTo)?.includes(shard)
        ? holeOf(found.table, found.record, 'missing')
        : [];
    }),
  );
  return [...marked, ...unmarked];
}
