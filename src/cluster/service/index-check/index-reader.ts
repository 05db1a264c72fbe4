import { afterKey, compareBytes, equalBytes } from '../../../base/bytes/index.ts';
import { wait } from '../../../base/ports/index.ts';
import { REQUEST_TIMEOUT_MS } from '../../../base/timing/index.ts';
import type { Table } from '../../../state/controller/index.ts';
import {
  type AttributeValue,
  decodeIndexPlace,
  decodeStoredItem,
  encodeKeyValue,
  entryOf,
  equalValues,
  globalEntryKey,
  type Item,
  type ItemKey,
  indexEntryKey,
  makeItemKey,
  type SecondaryIndex,
  splitStorageKey,
  storageKey,
  storagePlace,
  tableEnd,
} from '../../../state/item/index.ts';
import {
  type ClusterClient,
  type Page,
  type Router,
  readRound,
  type SeenItem,
} from '../../router/index.ts';

const SLICE_ITEMS = 200;
const SLICE_BYTES = 256 * 1024;
/** Each page counts as load on its shard. With this pause, single entries are read at half the rate at which a shard is split. */
const PAGE_PAUSE_MS = 1;
const NOTHING = new Uint8Array(0);

/** The storage keys of an item and of an entry that it has or should have. */
export interface Pair {
  readonly item: Uint8Array;
  readonly entry: Uint8Array;
}

export interface Slice {
  readonly read: number;
  readonly pairs: readonly Pair[];
  /** Why each item is left out that has the index's attributes, but with another type or size. Only for items. */
  readonly unfit?: readonly string[];
  /** The storage key after which the next slice begins. Undefined at the end. */
  readonly last: Uint8Array | undefined;
}

export type Difference = 'missing' | 'extra' | 'outdated';

export interface EntryComparison {
  readonly pair: Pair;
  readonly item: SeenItem;
  readonly difference: Difference | undefined;
}

/** The cluster has not answered a read. */
export class UnansweredError extends Error {
  override readonly name = 'UnansweredError';
}

/** Reads an index and its table consistently. Its methods reject with {@link UnansweredError}. */
export class IndexReader {
  readonly isGlobal: boolean;
  readonly #client: ClusterClient;
  readonly #router: Router;
  readonly #table: Table;
  readonly #index: SecondaryIndex;

  constructor(client: ClusterClient, router: Router, table: Table, index: SecondaryIndex) {
    this.isGlobal = index.partition.length > 0 || index.vector !== undefined;
    this.#client = client;
    this.#router = router;
    this.#table = table;
    this.#index = index;
  }

  /** The next items of the table, with the entries that they should have. */
  async items(after: Uint8Array = NOTHING): Promise<Slice> {
    const { items, lastKey } = await this.#page(this.#table.id, afterKey(after), SLICE_ITEMS);
    const unfit = items.toArray().flatMap((json) => this.#unfitness(decodeStoredItem(json)) ?? []);
    return { read: items.length, pairs: this.#pairsOf(items), unfit, last: lastKey };
  }

  /**
   * The next entries of the index, with their items. A page does not have the keys of its entries, so that they are computed from the
   * attributes. An entry in a wrong place shows by the order.
   */
  async entries(after: Uint8Array = NOTHING): Promise<Slice> {
    const { items, lastKey } = await this.#page(this.#index.id, afterKey(after), SLICE_ITEMS);
    const last = lastKey && this.#entryAt(lastKey);
    // An entry of a vector index has the vector in another form than its item, and its key does not depend on it.
    const pairs = this.#pairsOf(items, { ...this.#index, vector: undefined });
    const isInOrder =
      pairs.length === items.length &&
      pairs.every(({ entry }, i) => compareBytes(pairs[i - 1]?.entry ?? after, entry) < 0) &&
      pairs.every(({ entry }) => !last || compareBytes(entry, last) <= 0);
    if (!isInOrder) return this.#entriesSingly(after, items.length);
    // A page of a local index has the items themselves, so that nothing is left to compare.
    return { read: items.length, pairs: this.isGlobal ? pairs : [], last };
  }

  /** Reads the entries, and after them the items. */
  async look(pairs: readonly Pair[]): Promise<readonly EntryComparison[]> {
    const entries = await this.#entriesOf(pairs.map(({ entry }) => entry));
    const items = await this.#withContents(pairs.map(({ item }) => item));
    return pairs.map((pair, i) => {
      const item = items[i] as SeenItem;
      return { pair, item, difference: this.#difference(pair, item.item?.json, entries[i]) };
    });
  }

  versions(pairs: readonly Pair[]): Promise<readonly SeenItem[]> {
    return this.#read(
      pairs.map(({ item }) => item),
      false,
    );
  }

  /** Only an item that is older than a global index can be unfit, since later writes are refused. It names no value of the item. */
  #unfitness(item: Item): string | undefined {
    const { partition, sort, vector } = this.#index;
    const keys = [...partition, ...sort];
    const isMeant =
      keys.every(({ name }) => item.has(name)) && (!vector || item.has(vector.attribute));
    if (!isMeant || this.#entryKey(item)) return undefined;
    const key = keys.find(({ name, type }) => item.get(name)?.type !== type);
    return key
      ? `it declares ${key.name} as ${key.type}, and an item has it as ${item.get(key.name)?.type}`
      : 'a value is empty or too long, or is no vector of its dimensions';
  }

  #difference(pair: Pair, itemJson?: Uint8Array, entryJson?: Uint8Array): Difference | undefined {
    const item = itemJson && decodeStoredItem(itemJson);
    const key = item && this.#entryKey(item);
    if (!key || !equalBytes(key, pair.entry)) return entryJson && 'extra';
    if (!entryJson) return 'missing';
    const wanted = this.isGlobal ? (entryOf(this.#index, item) as Item) : item;
    const found = decodeStoredItem(entryJson);
    return equalValues({ type: 'M', value: wanted }, { type: 'M', value: found })
      ? undefined
      : 'outdated';
  }

  /** A page of one entry ends with the key of that entry. */
  async #entriesSingly(after: Uint8Array, count: number): Promise<Slice> {
    const pairs: Pair[] = [];
    let last: Uint8Array | undefined = after;
    while (last && pairs.length < count) {
      await wait(this.#client.clock, PAGE_PAUSE_MS);
      const { items, lastKey }: Page = await this.#page(this.#index.id, afterKey(last), 1);
      last = lastKey && this.#entryAt(lastKey);
      const [entry] = items;
      if (!last || !entry) continue;
      const key = this.#keyOf(decodeStoredItem(entry));
      pairs.push({ item: storageKey(this.#table.id, key), entry: last });
    }
    return { read: pairs.length, pairs, last };
  }

  async #entriesOf(keys: readonly Uint8Array[]): Promise<readonly (Uint8Array | undefined)[]> {
    if (this.isGlobal) return (await this.#withContents(keys)).map(({ item }) => item?.json);
    await wait(this.#client.clock, PAGE_PAUSE_MS * keys.length);
    const pages = keys.map((key) => this.#page(this.#index.id, key, 1, afterKey(key)));
    return (await Promise.all(pages)).map(({ items: [first] }) => first);
  }

  /** A group leaves out items that are too large together. */
  async #withContents(keys: readonly Uint8Array[]): Promise<readonly SeenItem[]> {
    const seen = await this.#read(keys, true);
    if (seen.every(({ version, item }) => version === 0 || item)) return seen;
    return (await Promise.all(keys.map((key) => this.#read([key], true)))).flat();
  }

  async #read(keys: readonly Uint8Array[], withItems: boolean): Promise<readonly SeenItem[]> {
    const wanted = keys.map((key, position) => ({
      position,
      key,
      action: NOTHING,
      place: storagePlace(key),
      bytes: key.length,
    }));
    const until = this.#client.time.now() + REQUEST_TIMEOUT_MS;
    const seen = await readRound(this.#client, wanted, withItems, until);
    if ('kind' in seen) throw new UnansweredError(seen.message);
    return seen;
  }

  /** `id` is that of the table or of the index. */
  async #page(id: number, from: Uint8Array, limit: number, to = tableEnd(id)): Promise<Page> {
    const isLocalIndex = id !== this.#table.id && !this.isGlobal;
    const operation = {
      from,
      to,
      limit,
      maxBytes: SLICE_BYTES,
      reverse: false,
      filter: undefined,
      projection: undefined,
      countOnly: false,
      index: isLocalIndex ? { id, attributes: undefined, fetches: false } : undefined,
    };
    const table = isLocalIndex ? this.#table : { ...this.#table, id };
    const page = await this.#router.page(table, operation, true);
    if (page.kind !== 'page') throw new UnansweredError(page.message);
    return page;
  }

  #pairsOf(items: Page['items'], index = this.#index): readonly Pair[] {
    return items.toArray().flatMap((json) => {
      const item = decodeStoredItem(json);
      const entry = this.#entryKey(item, index);
      return entry ? { item: storageKey(this.#table.id, this.#keyOf(item)), entry } : [];
    });
  }

  /** Undefined: the item is not in the index. */
  #entryKey(item: Item, index = this.#index): Uint8Array | undefined {
    if (this.isGlobal) return globalEntryKey(index, this.#keyOf(item), item);
    const { id, sort } = index;
    const value = sort[0] && item.get(sort[0].name);
    return value && indexEntryKey(id, this.#keyOf(item), encodeKeyValue(value));
  }

  /** The storage key of the entry at which a page of the index has ended. */
  #entryAt(lastKey: Uint8Array): Uint8Array {
    if (this.isGlobal) return lastKey;
    const { item, sort } = decodeIndexPlace(lastKey);
    return indexEntryKey(this.#index.id, splitStorageKey(item), sort);
  }

  #keyOf(item: Item): ItemKey {
    const { partitionKey, sortKey } = this.#table.spec;
    const encoded = (name: string) => encodeKeyValue(item.get(name) as AttributeValue);
    return makeItemKey(encoded(partitionKey.name), sortKey && encoded(sortKey.name));
  }
}
