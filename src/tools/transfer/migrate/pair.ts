import { Semaphore } from '../../../base/budgets/index.ts';
import { equalValues } from '../../../state/item/index.ts';
import { type ApiRefusal, BatchWriter, deleteOf, isRefusal, putOf } from '../../client/index.ts';
import type { Members } from '../../formats/index.ts';
import type { CapacityLimit } from '../capacity-limit.ts';
import { type Cursor, onlyKeys, type Page, pagesOf, readEach } from '../reading.ts';
import { itemOf, type Table } from '../table.ts';
import type { Indexes } from './indexes.ts';
import { PIECE_LENGTH_MAX, putInPieces, updateAround } from './pieces.ts';

/** Items by their keys, as `Table.keyOf` gives them. Undefined: there is no item. */
export type Items = ReadonlyMap<string, Members | undefined>;

/** A table of the source with its copy. */
export class Pair {
  readonly source: Table;
  readonly target: Table;
  readonly indexes: Indexes;
  readonly #writer: BatchWriter;
  /** The rate limit for all reads of the source. */
  readonly #limit: CapacityLimit | undefined;
  /** Items that were refused are written one at a time, since they may change the indexes. */
  readonly #turn = new Semaphore(1);

  constructor(source: Table, target: Table, indexes: Indexes, limit: CapacityLimit | undefined) {
    this.source = source;
    this.target = target;
    this.indexes = indexes;
    this.#writer = new BatchWriter(target.client, target.name, { isOnlyWriter: true });
    this.#limit = limit;
  }

  itemsOfSource(cursors: readonly Cursor[]): AsyncGenerator<Page> {
    return pagesOf(this.source, cursors, {}, this.#limit);
  }

  keysOfTarget(cursors: readonly Cursor[]): AsyncGenerator<Page> {
    return pagesOf(this.target, cursors, onlyKeys(this.target));
  }

  byKey(items: readonly Members[]): Items {
    return new Map(items.map((item) => [this.source.keyOf(item), item]));
  }

  /** Puts and deletes items of the target. */
  async write(items: Items): Promise<void> {
    const writes = [...items].map(([key, item]) =>
      item ? putOf(JSON.stringify(item)) : deleteOf(key),
    );
    const entries = [...items];
    // Items of another source must not reach the target, and another target must not lose its own.
    await Promise.all([this.source.checkSameIfDue(), this.target.checkSameIfDue()]);
    for (const { at, refusal } of await this.#writer.write(writes)) {
      const [key, item] = entries[at] as [string, Members | undefined];
      await this.#turn
        .run(() => this.#writeRefused(key, item, refusal))
        .catch((error: unknown) => {
          if (!isRefusal(error, 'Validation', 'ItemCollectionSizeLimitExceeded')) throw error;
          throw new Error(`the target refuses the item ${key}: ${(error as ApiRefusal).reason}`);
        });
    }
  }

  /** Writes what the source has now under these keys. */
  refresh(keys: readonly string[]): Promise<void> {
    return readEach(this.source, keys, {}, (items) => this.write(items), this.#limit);
  }

  /** Returns the given source items that the target does not have in the same form. */
  async differing(items: Items): Promise<Items> {
    const differing = new Map<string, Members | undefined>();
    await readEach(this.target, [...items.keys()], {}, (copies) => {
      for (const [key, copy] of copies)
        if (!areEqual(items.get(key), copy)) differing.set(key, items.get(key));
    });
    return differing;
  }

  /** Returns the given target keys for which the source has no item. */
  async extra(keys: readonly string[]): Promise<Items> {
    const extra = new Map<string, undefined>();
    const take = (found: Items) => {
      for (const [key, item] of found) if (!item) extra.set(key, undefined);
    };
    await readEach(this.source, keys, onlyKeys(this.source), take, this.#limit);
    return extra;
  }

  /** Returns the given keys under which the tables differ now. `repairs`: the target is given the items of the source. */
  async stillDiffering(keys: readonly string[], repairs = false): Promise<string[]> {
    const left: string[] = [];
    const take = async (items: Items) => {
      const differing = await this.differing(items);
      left.push(...differing.keys());
      if (repairs) await this.write(differing);
    };
    await readEach(this.source, keys, {}, take, this.#limit);
    return left;
  }

  /** A table may have items that no put can write: those that are older than an index which they do not fit, and those that updates have grown. */
  async #writeRefused(key: string, item: Members | undefined, refusal: ApiRefusal): Promise<void> {
    if (!item) throw refusal;
    const { target, indexes } = this;
    const refusing = await indexes.refusing(item);
    const input = { Key: JSON.parse(key), ConsistentRead: true };
    const old =
      refusing.length > 0
        ? (await target.call<{ Item?: Members }>('GetItem', input)).Item
        : undefined;
    if (old && areEqual(old, item)) return;
    const kept: string[] = [];
    for (const index of refusing) {
      const names = index.keys.map(({ name }) => name);
      // Only a vector index takes an update that leaves its wrong attributes alone.
      if (
        old &&
        index.definition['VectorAttribute'] &&
        areEqual(only(names, old), only(names, item))
      )
        kept.push(...names);
      else await indexes.drop(index, key);
    }
    if (old && kept.length > 0) await updateAround(target, old, item, kept);
    else if (JSON.stringify(item).length > PIECE_LENGTH_MAX) await putInPieces(target, item);
    // The index that has refused it may also have been dropped for an earlier item.
    else await target.call('PutItem', { Item: item });
  }
}

function only(names: readonly string[], item: Members): Members {
  return Object.fromEntries(Object.entries(item).filter(([name]) => names.includes(name)));
}

/** Services differ in the order of attributes and sets, and in the notation of numbers. */
function areEqual(a: Members | undefined, b: Members | undefined): boolean {
  if (!a || !b) return a === b;
  return equalValues({ type: 'M', value: itemOf(a) }, { type: 'M', value: itemOf(b) });
}
