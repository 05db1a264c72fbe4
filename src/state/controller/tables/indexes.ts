import { type HashRange, hasAllHashes } from '../../item/index.ts';
import { hasRule } from '../../rules/index.ts';
import { type Change, type ControllerState, DONE, refused } from '../change.ts';
import type { Command, Reports } from '../command.ts';
import { withRanges } from '../range-lists.ts';
import { recordWith } from '../records.ts';
import type { ClusterMap, GlobalIndexSpec, ShardId, Table, TableId, TableSpec } from '../types.ts';
import { initialShards, joinedCount, shardsOfNewTable } from './initial-shards.ts';
import { changesIndexes } from './rest.ts';

// The tables that have the entries of global indexes. Their shards are created, moved, split and merged like all others.

/** A table with its indexes, and the ids that the next ones get. */
interface IndexedTable {
  readonly table: Table;
  readonly indexTables: readonly Table[];
  readonly nextTable: TableId;
  readonly nextShard: ShardId;
}

/** Adds indexes to a table, each with a table for its entries. Their ids begin with those of `ids`. */
export function withIndexes(
  map: ClusterMap,
  table: Table,
  specs: readonly GlobalIndexSpec[],
  ids: Pick<IndexedTable, 'nextTable' | 'nextShard'>,
): IndexedTable {
  let { nextTable, nextShard } = ids;
  const indexTables: Table[] = [];
  const added = specs.map((spec): GlobalIndexSpec => {
    const others = [table, ...indexTables];
    // The entries of a wide table would otherwise all go to eight groups, until those have split their shards many times.
    const wide = hasRule(map.level, 'bounded-plans')
      ? Math.min(table.shards.length, map.nodes.length, joinedCount(map))
      : 0;
    const shards = initialShards(
      map,
      nextShard,
      Math.max(wide, shardsOfNewTable(map, others)),
      others,
    );
    const { id: indexOf, uuid, createdAt } = table;
    indexTables.push({
      id: nextTable,
      spec: specOfEntries(table.spec, spec),
      status: 'CREATING',
      createdAt,
      uuid: `${uuid}/${spec.name}`,
      deletion: '',
      indexOf,
      shards,
    });
    nextShard += shards.length;
    return { ...spec, table: nextTable++ };
  });
  const globalIndexes = [...(table.spec.globalIndexes ?? []), ...added];
  const spec = added.length > 0 ? { ...table.spec, globalIndexes } : table.spec;
  return { table: { ...table, spec }, indexTables, nextTable, nextShard };
}

/** The name has a slash, which no name in a request can have. Operators see it. */
function specOfEntries({ name }: TableSpec, index: GlobalIndexSpec): TableSpec {
  return {
    name: `${name}/${index.name}`,
    partitionKey: { name: '', type: 'B' },
    sortKey: undefined,
    billingMode: 'PAY_PER_REQUEST',
    readCapacity: 0,
    writeCapacity: 0,
    deletionProtection: false,
    tableClass: 'STANDARD',
    tags: [],
  };
}

/** Adds a global index to a table that may have items. The index gets them step by step (I5). */
export function createIndex(
  { map, nextTable, nextShard }: ControllerState,
  { table: id, index }: Command<'create-index'>,
): Change {
  const table = recordWith(map.tables, id);
  if (!table) return { outcome: { kind: 'no-table' } };
  if (table.status !== 'ACTIVE' || changesIndexes(table.spec)) {
    return refused('The table is being changed');
  }
  if (table.spec.globalIndexes?.some(({ name }) => name === index.name)) {
    return refused(`There is an index ${index.name}`);
  }
  const made = withIndexes(map, table, [{ ...index, filled: [] }], { nextTable, nextShard });
  const head = { nextTable: made.nextTable, nextShard: made.nextShard };
  return { ...DONE, head, tables: tableChanges([made.table, ...made.indexTables]) };
}

/** Deletes a global index, also one that is being created. */
export function deleteIndex(
  { map }: ControllerState,
  { table: id, name }: Command<'delete-index'>,
): Change {
  const table = recordWith(map.tables, id);
  if (!table) return { outcome: { kind: 'no-table' } };
  const index = table.spec.globalIndexes?.find((one) => one.name === name);
  const entries = recordWith(map.tables, index?.table);
  if (!index || !entries) return refused(`There is no index ${name}`);
  if (index.isDeleted) return DONE;
  // An index that was made while all groups had left is in no group, so that none would report its end.
  if (entries.shards.every(({ group }) => group === 0)) {
    const gone = { id: entries.id, next: undefined };
    return { ...DONE, tables: [...tableChanges([withoutIndex(table, entries.id)]), gone] };
  }
  const next = withIndex(table, name, (one) => ({ ...one, isDeleted: true }));
  return { ...DONE, tables: tableChanges([next, markDeleted(entries, '')]) };
}

/**
 * The table is deleted by its groups from now on. Moves, splits and merges of its shards end without a result. With `keepsMoves` the
 * map still names both groups of a move, because either may have the shard's transactions (T9).
 */
export function markDeleted(table: Table, deletion: string, keepsMoves = false): Table {
  const shards = table.shards.map((shard) => {
    const movingTo = keepsMoves ? shard.movingTo : 0;
    const home = movingTo || shard.group;
    // A record that stays the same object is neither stored nor sent again (C17).
    const stays = movingTo === shard.movingTo && home === shard.home && !shard.becomes;
    return stays ? shard : { ...shard, movingTo, home, becomes: undefined };
  });
  const { restore: _, ...bare } = table;
  return { ...bare, status: 'DELETING', deletion, shards };
}

/** All entries of an index are deleted, so that its table has it no longer. */
export function withoutIndex(table: Table, entries: TableId): Table {
  const rest = table.spec.globalIndexes?.filter((index) => index.table !== entries);
  const { globalIndexes: _, ...spec } = table.spec;
  return { ...table, spec: rest?.length ? { ...spec, globalIndexes: rest } : spec };
}

/** The index has the entries of all items with these hashes. */
export function indexFilled({ map }: ControllerState, reports: Reports<'index-filled'>): Change {
  const [{ index: id }] = reports;
  const entries = recordWith(map.tables, id);
  const table = recordWith(map.tables, entries?.indexOf);
  const index = table?.spec.globalIndexes?.find((one) => one.table === id);
  if (!table || !index?.filled) return DONE;
  const filled = withRanges(index.filled, reports);
  const isServed = entries?.status !== 'CREATING';
  const next = withIndex(table, index.name, (one) => ({
    ...one,
    filled: isServed ? unlessComplete(filled) : filled,
  }));
  return { ...DONE, tables: tableChanges([next]) };
}

/** The shards of all indexes are served. An index that has all items can be read from now on. */
export function withServedIndexes(table: Table): Table {
  const { globalIndexes } = table.spec;
  if (!globalIndexes?.some(({ filled }) => filled && !unlessComplete(filled))) return table;
  const served = globalIndexes.map((one) => ({
    ...one,
    filled: one.filled && unlessComplete(one.filled),
  }));
  return { ...table, spec: { ...table.spec, globalIndexes: served } };
}

/** Returns the ranges, or undefined if they cover all hashes. */
function unlessComplete(filled: readonly HashRange[]): readonly HashRange[] | undefined {
  return hasAllHashes(filled) ? undefined : filled;
}

export const GLOBAL_INDEXES_MAX = 20;
/** They do not count among the other global indexes. */
export const VECTOR_INDEXES_MAX = 5;

function withIndex(
  table: Table,
  name: string,
  change: (index: GlobalIndexSpec) => GlobalIndexSpec,
): Table {
  const globalIndexes = table.spec.globalIndexes?.map((index) =>
    index.name === name ? change(index) : index,
  );
  return { ...table, spec: { ...table.spec, globalIndexes } };
}

export function tableChanges(tables: readonly Table[]): NonNullable<Change['tables']> {
  return tables.map((next) => ({ id: next.id, next }));
}

/** The base table, the index and the attributes of the partition key, by the id of a table or global index. */
export function partitionKeyOf({ tables }: ClusterMap, id: TableId) {
  const table = recordWith(tables, recordWith(tables, id)?.indexOf ?? id);
  const index = table?.spec.globalIndexes?.find((one) => one.table === id);
  const attributes = table?.id === id ? [table.spec.partitionKey] : (index?.partitionKey ?? []);
  return { table, index, attributes };
}
