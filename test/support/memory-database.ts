import { compareBytes, toHex } from '../../src/base/bytes/index.ts';
import { NEWEST_LEVEL } from '../../src/base/levels/index.ts';
import type {
  AlterTableOutcome,
  BatchWrite,
  Catalogue,
  ClientAttempt,
  CreateTableOutcome,
  Database,
  DeleteTableOutcome,
  Failure,
  Found,
  ItemAction,
  ItemAddress,
  Page,
  ReadTogetherOutcome,
  Streams,
  TableStatistics,
  TagTableOutcome,
  TransactionIdentity,
  TransactionOutcome,
} from '../../src/cluster/router/index.ts';
import { memberAttempt } from '../../src/cluster/router/index.ts';
import type { Insights } from '../../src/state/controller/index.ts';
import {
  changesIndexes,
  type GlobalIndexSpec,
  globalIndexesOf,
  type IndexThroughput,
  localIndexesOf,
  localIndexId,
  type NamedKey,
  policyRevision,
  SegmentLookup,
  type Table,
  type TableId,
  type TableSettings,
  type TableSpec,
  type Tag,
} from '../../src/state/controller/index.ts';
import {
  type Action,
  decodeStoredItem,
  encodeAttributeMap,
  encodeIndexPlace,
  encodeKeyValue,
  encodeStoredItem,
  entryOf,
  globalEntryKey,
  hashBound,
  type ItemKey,
  indexEntryKey,
  indexProblem,
  indexUnits,
  PageCollector,
  type PageOperation,
  type Projection,
  project,
  runAction,
  type SecondaryIndex,
  type StoredItem,
  sizeOfItem,
  splitStorageKey,
  storageKey,
  tableEnd,
  type WriteOperation,
  type WriteOutcome,
} from '../../src/state/item/index.ts';

type Mutable = { -readonly [Name in keyof TableSettings]: TableSettings[Name] };

const LOWEST = { high: 0, low: 0 };
const NO_TABLE: Failure = { kind: 'no-table', message: 'no such table' };

/**
 * The database that the API uses, in one process. It has the real semantics, because it runs the same pure functions as replicas do, on one
 * sorted map. By default, tables are usable at once and are gone as soon as they are deleted. With `slowTables` they stay in between until
 * `settle`.
 */
export class MemoryDatabase implements Database, Catalogue {
  readonly catalogue: Catalogue = this;
  /** If this returns a failure, it is the result of the read, write or page. */
  fail: (call: 'read' | 'write' | 'page', key: ItemKey | undefined) => Failure | undefined = () =>
    undefined;
  /** New tables stay CREATING and deleted ones DELETING until `settle`. */
  slowTables = false;
  /** Every call that reads or writes items, for tests of what the API asks for. */
  readonly calls: string[] = [];
  /**
   * The outcomes by retry token in hex. They are never forgotten. A first attempt is always evaluated and replaces the outcome; any other
   * attempt gets the outcome that is there.
   */
  readonly firsts = new Map<string, WriteOutcome>();
  /** Streams need the journals of groups. test/worlds/streams.test.ts tests them on a cluster. */
  readonly streams: Streams = {
    segments: new SegmentLookup(() => []),
    now: () => 0,
    known: () => [],
    newest: async () => [],
    tableOf: () => undefined,
    bounds: async () => NO_TABLE,
    records: async () => NO_TABLE,
  };
  readonly #fingerprints = new Map<string, string>();
  readonly #tables = new Map<string, Table>();
  readonly #items = new SortedItems();
  #nextId = 1;

  findTable(name: string): Table | Promise<Failure> {
    const table = this.#tables.get(name);
    return table && table.status !== 'CREATING' ? table : Promise.resolve(NO_TABLE);
  }

  async write(
    table: Table,
    key: ItemKey,
    operation: WriteOperation,
    retry?: ClientAttempt,
  ): Promise<WriteOutcome | Failure> {
    this.calls.push(`write ${operation.kind}`);
    const failure = this.fail('write', key);
    if (failure) return failure;
    const token = retry && toHex(retry.token);
    const first = token === undefined || retry?.isFirst ? undefined : this.firsts.get(token);
    if (first) return first;
    const { outcome, install } = this.#evaluate(table, key, operation);
    install?.();
    if (token !== undefined) this.firsts.set(token, outcome);
    return outcome;
  }

  async awaitIndexes(): Promise<boolean> {
    return true;
  }

  writeBatch(
    writes: readonly BatchWrite[],
    retry?: ClientAttempt,
  ): Promise<(WriteOutcome | Failure)[]> {
    return Promise.all(
      writes.map(({ table, key, operation, position }) =>
        this.write(table, key, operation, retry && memberAttempt(retry, position)),
      ),
    );
  }

  async transact(
    actions: readonly ItemAction[],
    { token }: TransactionIdentity,
  ): Promise<TransactionOutcome> {
    const failure = this.fail('write', undefined);
    if (failure) return failure;
    const known = token && this.#fingerprints.get(toHex(token.id));
    if (known && known !== toHex(token.fingerprint)) return { kind: 'mismatch' };
    if (known)
      return { kind: 'replayed', sizes: this.#all(actions).map((item) => item?.size ?? 0) };
    const tried = actions.map(({ table, key, action }) => this.#evaluate(table, key, action));
    const outcomes = tried.map(({ outcome }) => outcome);
    if (!outcomes.every((outcome) => outcome.kind === 'written')) {
      return {
        kind: 'cancelled',
        reasons: outcomes.map((one) => (one.kind === 'written' ? undefined : one)),
        sizes: outcomes.map((one) =>
          one.kind === 'invalid'
            ? 0
            : Math.max(one.sizeBefore, one.kind === 'written' ? one.sizeAfter : 0),
        ),
      };
    }
    for (const { install } of tried) install?.();
    if (token) this.#fingerprints.set(toHex(token.id), toHex(token.fingerprint));
    return { kind: 'committed', outcomes };
  }

  async readTogether(items: readonly ItemAddress[]): Promise<ReadTogetherOutcome> {
    return this.fail('read', undefined) ?? { kind: 'found', items: this.#all(items) };
  }

  #all(items: readonly ItemAddress[]): (StoredItem | undefined)[] {
    return items.map(({ table, key }) => this.#items.get(storageKey(table.id, key)));
  }

  #evaluate(
    table: Table,
    key: ItemKey,
    action: Action,
  ): { outcome: WriteOutcome; install?: () => void } {
    const at = storageKey(table.id, key);
    const { outcome, effect } = runAction(action, this.#items.get(at), NEWEST_LEVEL);
    const known = this.#tables.get(table.spec.name) ?? table;
    const indexes = [...localIndexesOf(known), ...globalIndexesOf(known)];
    const problem =
      effect?.kind === 'put' && indexProblem(indexes, decodeStoredItem(effect.item.json));
    if (problem) return { outcome: { kind: 'invalid', message: problem } };
    const before = this.#items.get(at);
    const [old, next] = [before, effect?.kind === 'put' ? effect.item : undefined].map(
      (item) => item && decodeStoredItem(item.json),
    );
    const isIndexed = indexes.length > 0 && effect !== undefined && outcome.kind === 'written';
    const answered = isIndexed
      ? {
          ...outcome,
          indexUnits: indexUnits(indexes, old, next),
        }
      : outcome;
    const install = () => {
      if (effect?.kind === 'put') this.#items.set(at, effect.item);
      if (effect?.kind === 'delete') this.#items.delete(at);
    };
    return { outcome: answered, install };
  }

  async read(table: Table, key: ItemKey, consistent: boolean): Promise<Found | Failure> {
    this.calls.push(`read ${consistent ? 'consistent' : 'eventual'}`);
    return (
      this.fail('read', key) ?? { kind: 'found', item: this.#items.get(storageKey(table.id, key)) }
    );
  }

  async page(table: Table, operation: PageOperation, consistent: boolean): Promise<Page | Failure> {
    this.calls.push(`page ${consistent ? 'consistent' : 'eventual'}`);
    const failure = this.fail('page', undefined);
    if (failure) return failure;
    const entries = operation.index
      ? this.#indexEntries(table, operation)
      : operation.lastKey
        ? this.#globalEntries(table, operation, operation.lastKey)
        : this.#items.range(operation.from, operation.to);
    if (operation.reverse) entries.reverse();
    const collector = new PageCollector(operation);
    for (const [key, item] of entries) {
      if (collector.add(item) === 'full') return { kind: 'page', ...collector.finish(key) };
    }
    return { kind: 'page', ...collector.finish(undefined) };
  }

  /** Searches need the shards of an index. test/worlds/vectors.test.ts tests them on a cluster. */
  async search(): Promise<Failure> {
    return { kind: 'unavailable', message: 'no searches in memory' };
  }

  /** The entries of a global index, made from all items of its table. Each comes with its key attributes as the last key. */
  #globalEntries(
    { id, spec }: Table,
    { from, to }: PageOperation,
    lastKey: Projection,
  ): [Uint8Array, StoredItem][] {
    const table = this.#tables.get(spec.name) as Table;
    const index = globalIndexesOf(table).find((one) => one.id === id) as SecondaryIndex;
    return this.#items
      .range(hashBound(table.id, LOWEST), tableEnd(table.id))
      .flatMap(([key, { json }]) => {
        const item = decodeStoredItem(json);
        const entry = globalEntryKey(index, splitStorageKey(key), item);
        const content = entryOf(index, item);
        return entry && content ? [{ entry, content }] : [];
      })
      .filter(({ entry }) => compareBytes(from, entry) <= 0 && compareBytes(entry, to) < 0)
      .sort((a, b) => compareBytes(a.entry, b.entry))
      .map(({ content }) => [
        encodeAttributeMap(project(lastKey, content)),
        encodeStoredItem(content),
      ]);
  }

  /** The items in the order of an index, found by looking at all items. Each comes with the place of its entry. */
  #indexEntries(table: Table, { index, from, to }: PageOperation): [Uint8Array, StoredItem][] {
    const [key] = localIndexesOf(table).find(({ id }) => id === index?.id)?.sort ?? [];
    const attribute = key?.name ?? '';
    const entries = this.#items
      .range(hashBound(table.id, LOWEST), tableEnd(table.id))
      .flatMap(([key, item]) => {
        const value = decodeStoredItem(item.json).get(attribute);
        if (!value) return [];
        const entry = indexEntryKey(index?.id ?? 0, splitStorageKey(key), encodeKeyValue(value));
        return [{ entry, key, item }];
      });
    return entries
      .filter(({ entry }) => compareBytes(from, entry) <= 0 && compareBytes(entry, to) < 0)
      .sort((a, b) => compareBytes(a.entry, b.entry))
      .map(({ entry, key, item }) => [encodeIndexPlace(entry, key), item]);
  }

  async createTable(spec: TableSpec): Promise<CreateTableOutcome> {
    if (this.#tables.has(spec.name)) return { kind: 'exists' };
    const id = this.#nextId;
    this.#nextId = localIndexId(id, spec.localIndexes?.length ?? 0);
    const globalIndexes = spec.globalIndexes?.map((index) => ({ ...index, table: this.#nextId++ }));
    const table: Table = {
      id,
      spec: globalIndexes ? { ...spec, globalIndexes } : spec,
      status: 'CREATING',
      createdAt: 1_700_000_000_000 + id,
      uuid: `00000000-0000-4000-8000-${String(id).padStart(12, '0')}`,
      deletion: '',
      shards: [],
    };
    this.#tables.set(spec.name, this.slowTables ? table : { ...table, status: 'ACTIVE' });
    return { kind: 'created', table };
  }

  /** What is left of each table's units. A table that is not here has enough. */
  readonly units = new Map<TableId, number>();

  /** Tests decide when a table changes its status. */
  async settled(): Promise<void> {}

  nextTurn(): Promise<void> {
    return new Promise((resolve) => setImmediate(resolve));
  }

  async takeUnits({ id }: Pick<Table, 'id'>, _use: string, _rate: number, wanted: number) {
    const left = this.units.get(id) ?? wanted;
    const taken = Math.min(left, wanted);
    if (this.units.has(id)) this.units.set(id, left - taken);
    return taken;
  }

  async deleteTable({ id, spec: { name } }: Table): Promise<DeleteTableOutcome> {
    const table = this.#tables.get(name);
    if (table?.id !== id) return NO_TABLE;
    if (table.status !== 'ACTIVE' || changesIndexes(table.spec)) return { kind: 'busy', table };
    if (table.spec.deletionProtection) return { kind: 'protected', table };
    const deleting: Table = { ...table, status: 'DELETING' };
    if (this.slowTables) this.#tables.set(name, deleting);
    else this.#tables.delete(name);
    return { kind: 'deleting', table: deleting };
  }

  async alterTable(
    { spec }: Table,
    set: Partial<TableSettings>,
    clear: readonly (keyof TableSettings)[],
    indexes: Readonly<Record<string, IndexThroughput>> = {},
  ): Promise<AlterTableOutcome> {
    return this.#alter(spec.name, (old) => {
      const altered = { ...old, ...set };
      for (const name of clear) delete (altered as Partial<Mutable>)[name];
      const globalIndexes = old.globalIndexes?.map((index) => ({
        ...index,
        throughput: indexes[index.name] ?? index.throughput,
      }));
      return globalIndexes ? { ...altered, globalIndexes } : altered;
    });
  }

  async createIndex({ spec }: Table, index: GlobalIndexSpec): Promise<AlterTableOutcome> {
    const added = { ...index, table: this.#nextId++, filled: [] };
    return this.#alterIndexes(spec.name, (indexes) => [...indexes, added]);
  }

  async deleteIndex({ spec }: Table, name: string): Promise<AlterTableOutcome> {
    return this.#alterIndexes(spec.name, (indexes) =>
      indexes.map((index) => (index.name === name ? { ...index, isDeleted: true } : index)),
    );
  }

  /** The outcome has the change in progress, even if it is complete at once. */
  #alterIndexes(
    name: string,
    change: (indexes: readonly GlobalIndexSpec[]) => readonly GlobalIndexSpec[],
  ): AlterTableOutcome {
    const outcome = this.#alter(name, (old) => ({
      ...old,
      globalIndexes: change(old.globalIndexes ?? []),
    }));
    if (outcome.kind === 'altered' && !this.slowTables) {
      this.#tables.set(name, withSettledIndexes(outcome.table));
    }
    return outcome;
  }

  #alter(name: string, change: (spec: TableSpec) => TableSpec): AlterTableOutcome {
    const table = this.#tables.get(name);
    if (!table) return NO_TABLE;
    if (table.status !== 'ACTIVE') return { kind: 'busy', table };
    const next = { ...table, spec: change(table.spec) };
    this.#tables.set(name, next);
    return { kind: 'altered', table: next };
  }

  async tagTable(
    { spec }: Table,
    set: readonly Tag[],
    remove: readonly string[],
  ): Promise<TagTableOutcome> {
    const table = this.#tables.get(spec.name);
    if (!table) return NO_TABLE;
    const kept = spec.tags.filter(
      ({ key }) => !remove.includes(key) && !set.some((tag) => tag.key === key),
    );
    this.#tables.set(spec.name, { ...table, spec: { ...spec, tags: [...kept, ...set] } });
    return { kind: 'done' };
  }

  #revisions = 0;

  async setPolicy({ spec }: Table, given: Table['spec']['policy'], expected: string | undefined) {
    const table = this.#tables.get(spec.name);
    if (!table) return NO_TABLE;
    if (expected !== undefined && expected !== policyRevision(table))
      return { kind: 'refused' } as const;
    const revision = String(++this.#revisions);
    this.#alter(spec.name, (old) => ({
      ...old,
      policy: given && { ...given, revision },
    }));
    return { kind: 'done', revision } as const;
  }

  async listKeys(): Promise<readonly NamedKey[]> {
    return [];
  }

  async setStreamPolicy(): Promise<Failure> {
    return NO_TABLE;
  }

  async setInsights(id: number, mode: Insights['mode'] | undefined) {
    for (const [name, table] of this.#tables) {
      if (table.id === id)
        this.#tables.set(name, { ...table, insights: mode && { mode, updatedAt: 0 } });
    }
    return { kind: 'done' } as const;
  }

  async tablesWithInsights(): Promise<readonly Table[]> {
    return [...this.#tables.values()].filter(({ insights }) => insights);
  }

  async describeTable(name: string): Promise<Table | Failure> {
    return this.#tables.get(name) ?? NO_TABLE;
  }

  async listTables(after: string | undefined, limit: number): Promise<readonly string[]> {
    return [...this.#tables.keys()]
      .sort()
      .filter((name) => after === undefined || name > after)
      .slice(0, limit);
  }

  async tableStatistics(table: Pick<Table, 'id'>, localIndex?: number): Promise<TableStatistics> {
    const known = [...this.#tables.values()].find(({ id }) => id === table.id);
    const index = known && localIndex !== undefined ? localIndexesOf(known)[localIndex] : undefined;
    let items = 0;
    let bytes = 0;
    for (const [, item] of this.#items.range(hashBound(table.id, LOWEST), tableEnd(table.id))) {
      const entry = index && entryOf(index, decodeStoredItem(item.json));
      if (index && !entry) continue;
      items += 1;
      bytes += entry ? sizeOfItem(entry) : item.size;
    }
    return { kind: 'statistics', items, bytes };
  }

  /** Completes the creation and deletion of tables that are in progress. */
  settle(): void {
    for (const [name, table] of this.#tables) {
      const settled: Table = { ...withSettledIndexes(table), status: 'ACTIVE' };
      if (table.status !== 'DELETING') this.#tables.set(name, settled);
      if (table.status === 'DELETING') this.#tables.delete(name);
    }
  }
}

/** The table when its new indexes are filled and its deleted ones are gone. */
function withSettledIndexes(table: Table): Table {
  const rest = table.spec.globalIndexes
    ?.filter(({ isDeleted }) => !isDeleted)
    .map(({ filled: _, ...index }) => index);
  return { ...table, spec: { ...table.spec, globalIndexes: rest?.length ? rest : undefined } };
}

/** Holds items in the order of their storage keys. */
class SortedItems {
  readonly #entries: [Uint8Array, StoredItem][] = [];

  get(key: Uint8Array): StoredItem | undefined {
    const entry = this.#entries[this.#lowerBound(key)];
    return entry && compareBytes(entry[0], key) === 0 ? entry[1] : undefined;
  }

  set(key: Uint8Array, item: StoredItem): void {
    this.#entries.splice(this.#lowerBound(key), this.get(key) ? 1 : 0, [key, item]);
  }

  delete(key: Uint8Array): void {
    if (this.get(key)) this.#entries.splice(this.#lowerBound(key), 1);
  }

  range(from: Uint8Array, to: Uint8Array): [Uint8Array, StoredItem][] {
    return this.#entries.slice(this.#lowerBound(from), this.#lowerBound(to));
  }

  /** The position of the first key that is not below this one. */
  #lowerBound(key: Uint8Array): number {
    let low = 0;
    let high = this.#entries.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const entry = this.#entries[middle];
      if (entry && compareBytes(entry[0], key) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
