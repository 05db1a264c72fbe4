import { CompactItem, jsonLengthOf } from './compact/compact-item.ts';
import { PathNode } from './compact/path-node.ts';
import { ConditionEvaluator } from './evaluate.ts';
import { pathsOf } from './expression-paths.ts';
import { JsonListWriter } from './json-list-writer.ts';
import {
  type FetchedItems,
  type PageOperation,
  type PageOutcome,
  READ_UNIT_BYTES,
  type StoredItem,
} from './operation.ts';
import { PackedListWriter } from './packed-list.ts';
import { PathReader, returnedItems } from './path-reader.ts';
import { projector } from './project.ts';
import { sizeOfItem } from './size.ts';
import type { Item } from './value.ts';
import { ITEM_STEPS_MAX, PAGE_STEPS_MAX, STEPS } from './work.ts';
import { JSON_BYTES_MAX } from './write.ts';

/**
 * A page also ends with the item that takes its JSON to this length, so that it fits into a frame (N2). Only numbers such as `1E-125`,
 * whose JSON has forty times their size, can reach it: 1 MB of any other values has less than 10 MB.
 */
const PAGE_JSON_BYTES_MAX = 3 * JSON_BYTES_MAX;

/**
 * Collects one page of a Query or Scan. The caller passes each item of the range to `add` in the order of the page, until it
 * returns `full` or the range ends, and then calls `finish`. An item's bytes need only be valid during `add`.
 */
export class PageCollector {
  readonly #operation: PageOperation;
  readonly #items = new JsonListWriter();
  readonly #packed: PackedListWriter | undefined;
  readonly #filter: ConditionEvaluator | undefined;
  /** Reads the attributes that determine whether an item passes the filter and what size it counts for. */
  readonly #seen: PathReader | undefined;
  /** Reads the attributes of the filter from the item itself, if that is fetched for an entry of a local index. */
  readonly #fetchedView: PathReader | undefined;
  /** The projection, for compact items. */
  readonly #returned: PathNode | undefined;
  /** For items that are stored as JSON: the entry of a local index, and the projection. */
  #entryOf: ((item: Item) => Item) | undefined;
  #returnedOf: ((item: StoredItem) => Uint8Array) | undefined;
  #convertedBytes = 0;
  #jsonBytes = 0;
  #steps = 0;
  #isRefused = false;
  #count = 0;
  #scannedCount = 0;
  #bytesRead = 0;
  #fetched: FetchedItems = { bytes: 0, units: 0 };

  /** With `mayPack`, the outcome has whole items in `packed`. */
  constructor(operation: PageOperation, mayPack = false) {
    if (operation.limit < 1) throw new RangeError(`a page of at most ${operation.limit} items`);
    const { filter, projection, index, budget } = operation;
    const stepsMax = budget === undefined ? Number.POSITIVE_INFINITY : ITEM_STEPS_MAX;
    this.#operation = operation;
    this.#filter = filter && new ConditionEvaluator(filter, stepsMax);
    const paths = index?.attributes ?? (filter && pathsOf(filter));
    this.#seen = paths && new PathReader(paths);
    this.#fetchedView = filter && index?.fetches ? new PathReader(pathsOf(filter)) : undefined;
    this.#packed =
      mayPack && !projection && budget !== undefined ? new PackedListWriter() : undefined;
    this.#returned = projection && PathNode.rootOf(projection);
  }

  /** The work so far that `maxBytes` does not bound: that of the filter, and reading items for the entries of a local index. */
  get steps(): number {
    return this.#steps;
  }

  /** The length of the JSON that was written for the last item, or that stands for what was decoded of it. */
  get convertedBytes(): number {
    return this.#convertedBytes;
  }

  /** Returns `full` if this was the last item of the page. The range may end at the same item. */
  add(stored: StoredItem): 'more' | 'full' {
    const { limit, maxBytes, budget = PAGE_STEPS_MAX } = this.#operation;
    this.#scannedCount += 1;
    this.#take(stored);
    if (this.#isRefused || this.#steps >= budget || this.#jsonBytes >= PAGE_JSON_BYTES_MAX)
      return 'full';
    return this.#scannedCount >= limit || this.#bytesRead >= maxBytes ? 'full' : 'more';
  }

  /** `lastKey` is the storage key of the item that completed the page. It is undefined if the range ended before. */
  finish(lastKey: Uint8Array | undefined): PageOutcome {
    const { index, budget } = this.#operation;
    return {
      items: this.#items.finish(),
      packed: this.#packed?.finish(),
      count: this.#count,
      scannedCount: this.#scannedCount,
      bytesRead: this.#bytesRead,
      lastKey,
      fetched: index?.fetches ? this.#fetched : undefined,
      work: budget === undefined ? undefined : { steps: this.#steps, isRefused: this.#isRefused },
    };
  }

  #take(stored: StoredItem): void {
    const seen = this.#visibleOf(stored);
    this.#convertedBytes = this.#seen?.hasDecodedCollection ? jsonLengthOf(stored) : 0;
    this.#measure(stored, seen);
    const filtered = this.#fetchedView?.lend(stored) ?? seen;
    if (this.#fetchedView?.hasDecodedCollection) this.#convertedBytes = jsonLengthOf(stored);
    if (!this.#passes(filtered)) return;
    this.#count += 1;
    if (this.#operation.countOnly) return;
    if (this.#packed) {
      this.#convertedBytes = Math.max(this.#convertedBytes, this.#packed.add(stored));
      this.#jsonBytes += jsonLengthOf(stored);
    } else if (stored instanceof CompactItem) {
      const written = this.#items.addCompact(stored, this.#returned);
      this.#convertedBytes = Math.max(this.#convertedBytes, written);
      this.#jsonBytes += written;
    } else {
      this.#returnedOf ??= returnedItems(this.#operation.projection);
      const json = this.#returnedOf(stored);
      this.#items.addJson(json);
      this.#jsonBytes += json.length;
    }
  }

  /** What an index has of an item, and no more. For a compact item, no other attributes are decoded in the first place. */
  #visibleOf(stored: StoredItem): Item | undefined {
    const item = this.#seen?.lend(stored);
    const attributes = this.#operation.index?.attributes;
    if (!item || !attributes || stored instanceof CompactItem) return item;
    this.#entryOf ??= projector(attributes);
    return this.#entryOf(item);
  }

  #passes(item: Item | undefined): boolean {
    if (!this.#filter) return true;
    const isMet = this.#filter.evaluate(item);
    this.#steps += this.#filter.steps;
    this.#isRefused = isMet === undefined;
    return isMet === true;
  }

  /** Adds the size of an item, or that of an index entry and of the item that is fetched for it. */
  #measure(stored: StoredItem, seen: Item | undefined): void {
    const { size } = stored;
    const { index } = this.#operation;
    this.#bytesRead += index?.attributes && seen ? sizeOfItem(seen) : size;
    // An entry is stored as the key of its item, so that the whole item is read even if the page counts only a few of its bytes.
    if (index?.attributes && !index.fetches) this.#steps += STEPS.fetched * jsonLengthOf(stored);
    if (!index?.fetches) return;
    this.#bytesRead += size;
    const { bytes, units } = this.#fetched;
    this.#fetched = { bytes: bytes + size, units: units + Math.ceil(size / READ_UNIT_BYTES) };
  }
}
