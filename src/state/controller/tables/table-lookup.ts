import { firstNotBelow } from '../../../base/collections/index.ts';
import type { HashRange } from '../../item/index.ts';
import { type RecordChanges, recordChanges, recordWith, withRecordChanges } from '../records.ts';
import { compareKeys } from '../sorted-lists.ts';
import type { GroupId, ShardId, ShardRecord, Table, TableId } from '../types.ts';
import { isShardAtRest, isTableChanging } from './rest.ts';
import { shardChanges } from './shard-list.ts';

/** Lists that were made from one another share a lookup. */
const LOOKUPS = new WeakMap<readonly Table[], TableLookup>();

/**
 * An index over the tables of a map. Its results depend only on the list. It must be used at once, because the next call may point
 * it at another list.
 */
export function lookupOf(tables: readonly Table[]): TableLookup {
  return sharedBy(tables).turnTo(tables);
}

/** Like `withRecordChanges`. The lookup of the new list then costs only the changes. */
export function withTableChanges(
  before: readonly Table[],
  changes: RecordChanges<Table>,
): readonly Table[] {
  const after = withRecordChanges(before, changes);
  // All nodes of a process begin with the same empty list.
  if (before.length > 0) LOOKUPS.set(after, sharedBy(before));
  return after;
}

function sharedBy(tables: readonly Table[]): TableLookup {
  return LOOKUPS.getOrInsertComputed(tables, () => new TableLookup());
}

/** A global index that is being filled. */
interface Backfill {
  readonly table: Table;
  /** The name of the index, and the id of the table that has its entries. */
  readonly name: string;
  readonly index: TableId;
  /** The ranges of the table's hashes that are done. */
  readonly filled: readonly HashRange[];
}

class TableLookup {
  #tables: readonly Table[] = [];
  /** In the order of `isBefore`. */
  readonly #byName: Table[] = [];
  readonly #byShard = new Map<ShardId, TableId>();
  readonly #records = new Map<ShardId, ShardRecord>();
  /** The shards that are not at rest, by their tables. */
  readonly #restless = new Map<TableId, Set<ShardRecord>>();
  readonly #indexes = new Map<TableId, Set<Table>>();
  readonly #changing = new Set<Table>();
  readonly #replicated = new Set<Table>();
  readonly #uuids = new Map<string, number>();
  readonly #homes = new Map<GroupId, number>();
  /** For each number of shards, how many tables have it. */
  readonly #sizes = new Map<number, number>();
  #withSse = 0;

  named(name: string): Table | undefined {
    const found = this.#byName[firstNotBelow(this.#byName, ({ spec }) => spec.name < name)];
    return found?.spec.name === name ? found : undefined;
  }

  /** Up to `limit` tables in the order of their names, after this name. Names are ASCII, so that this is the order of their bytes. */
  after(name: string, limit: number, isWanted: (table: Table) => boolean = () => true): Table[] {
    const found: Table[] = [];
    let at = firstNotBelow(this.#byName, ({ spec }) => spec.name <= name);
    for (let table = this.#byName[at]; table && found.length < limit; table = this.#byName[++at]) {
      if (isWanted(table)) found.push(table);
    }
    return found;
  }

  withShard(shard: ShardId): Table | undefined {
    return recordWith(this.#tables, this.#byShard.get(shard));
  }

  shard(id: ShardId): ShardRecord | undefined {
    return this.#records.get(id);
  }

  /** The shards of a table that are not at rest, in the order of their hashes. Only those are sorted for which `isWanted` is true. */
  restless(table: TableId, isWanted: (shard: ShardRecord) => boolean = () => true): ShardRecord[] {
    const found = [...(this.#restless.get(table) ?? [])].filter(isWanted);
    return found.sort((a, b) => compareKeys(a.hashStart, b.hashStart));
  }

  /** Whether all shards of all tables are at rest. */
  get areShardsAtRest(): boolean {
    return this.#restless.size === 0;
  }

  hasUuid(uuid: string): boolean {
    return this.#uuids.has(uuid);
  }

  /** The tables with the entries of a table's global indexes, in the order of their ids. */
  indexesOf(table: TableId): Table[] {
    return inOrder(this.#indexes.get(table) ?? []);
  }

  /** The tables that are not at rest, in the order of their ids. */
  changing(): Table[] {
    return inOrder(this.#changing);
  }

  /** The global indexes that are being filled, unless they or their tables are being deleted. */
  backfills(): Backfill[] {
    return this.changing().flatMap((table) =>
      (table.spec.globalIndexes ?? []).flatMap(({ name, table: index, filled, isDeleted }) =>
        filled && !isDeleted && table.status !== 'DELETING' ? { table, name, index, filled } : [],
      ),
    );
  }

  /** The tables that have or had replicas in other regions, in the order of their ids. */
  replicated(): Table[] {
    return inOrder(this.#replicated);
  }

  /** The tables that have more than the given number of shards, in the order of their ids. */
  largerThan(shards: number): Table[] {
    const isAny = [...this.#sizes.keys()].some((size) => size > shards);
    return isAny ? this.#tables.filter((table) => table.shards.length > shards) : [];
  }

  /** The number of all shards. */
  get shards(): number {
    return this.#byShard.size;
  }

  /** The number of tables that have an SSESpecification, without those of indexes. */
  get withSse(): number {
    return this.#withSse;
  }

  /** The number of shards that have their home in the group, without those of tables that are being deleted. */
  shardsAt(home: GroupId): number {
    return this.#homes.get(home) ?? 0;
  }

  turnTo(tables: readonly Table[]): this {
    if (tables === this.#tables) return this;
    const { changed, gone } = recordChanges(this.#tables, tables);
    for (const id of [...gone, ...changed.map((table) => table.id)]) {
      const old = recordWith(this.#tables, id);
      const next = recordWith(tables, id);
      if (old) this.#count(old, -1);
      this.#countShards(id, old, next);
      if (old && next?.spec.name !== old.spec.name) this.#byName.splice(this.#placeOf(old), 1);
    }
    // In this order, the tables of a first list are appended.
    for (const table of changed.toSorted((a, b) => (isBefore(a, b) ? -1 : 1))) {
      this.#count(table, 1);
      const at = this.#placeOf(table);
      if (this.#byName[at]?.id === table.id) this.#byName[at] = table;
      else this.#byName.splice(at, 0, table);
    }
    this.#tables = tables;
    return this;
  }

  #placeOf(table: Table): number {
    return firstNotBelow(this.#byName, (other) => isBefore(other, table));
  }

  #countShards(table: TableId, old: Table | undefined, next: Table | undefined): void {
    const [wasLiving, isLiving] = [old?.status !== 'DELETING', next?.status !== 'DELETING'];
    const { added, removed } =
      wasLiving === isLiving
        ? shardChanges(old, next)
        : { added: next?.shards ?? [], removed: old?.shards ?? [] };
    const restless = this.#restless.get(table) ?? new Set();
    for (const shard of removed) {
      // After `nodes forget`, a map of another history may have the id in another table.
      if (this.#byShard.get(shard.id) === table) {
        this.#byShard.delete(shard.id);
        this.#records.delete(shard.id);
      }
      restless.delete(shard);
      if (wasLiving) add(this.#homes, shard.home, -1);
    }
    for (const shard of added) {
      this.#byShard.set(shard.id, table);
      this.#records.set(shard.id, shard);
      if (!isShardAtRest(shard)) restless.add(shard);
      if (isLiving) add(this.#homes, shard.home, 1);
    }
    if (restless.size > 0) this.#restless.set(table, restless);
    else this.#restless.delete(table);
  }

  /** Adds or removes a table everywhere but among the names and the shards. */
  #count(table: Table, sign: 1 | -1): void {
    const { uuid, shards, indexOf } = table;
    const change = sign > 0 ? 'add' : 'delete';
    add(this.#uuids, uuid, sign);
    add(this.#sizes, shards.length, sign);
    if (sign < 0 || isTableChanging(table) || this.#restless.has(table.id))
      this.#changing[change](table);
    if (table.replication) this.#replicated[change](table);
    if (indexOf === undefined && table.spec.encryption) this.#withSse += sign;
    if (indexOf === undefined) return;
    const indexes = this.#indexes.get(indexOf) ?? new Set();
    indexes[change](table);
    if (indexes.size > 0) this.#indexes.set(indexOf, indexes);
    else this.#indexes.delete(indexOf);
  }
}

/** The table of an index may outlive its own table, so that two of them have the same name for a while. */
function isBefore(a: Table, b: Table): boolean {
  return a.spec.name === b.spec.name ? a.id < b.id : a.spec.name < b.spec.name;
}

function inOrder(tables: Iterable<Table>): Table[] {
  return [...tables].sort((a, b) => a.id - b.id);
}

function add<Key>(counts: Map<Key, number>, key: Key, more: number): void {
  const count = (counts.get(key) ?? 0) + more;
  if (count === 0) counts.delete(key);
  else counts.set(key, count);
}
