import { afterKey, compareBytes } from '../../../base/bytes/index.ts';
import {
  type Range,
  type Reader,
  SLICE_DELETED_MAX,
  type Wanted,
} from '../../../storage/engine/index.ts';
import {
  type Condition,
  ConditionEvaluator,
  encodeStoredItem,
  type Item,
  unpackVector,
  type VectorSettings,
} from '../../item/index.ts';
import { itemKey, storageKeyOf } from '../keys.ts';
import { type Layouts, lengthAsJson } from '../stored-value.ts';
import { allRows, type Block, BlockBuilder, blockRowsOf, keyAt, rowFrom } from './block.ts';
import type { CachedBlock, ShardCodes, VectorCache } from './cache.ts';
import { codesOf } from './code-memory.ts';
import { QuantizedQuery, strideOf } from './codes.ts';
import { EntryReader, type VectorEntry } from './entry-reader.ts';
import { type Hit, LowestScores, Ranking } from './ranking.ts';

/** A search among the entries of a vector index in a range of storage keys. */
export interface SearchOperation {
  /** Inclusive. */
  readonly from: Uint8Array;
  /** Exclusive. */
  readonly to: Uint8Array;
  readonly index: VectorSettings;
  /** See `packVector`. */
  readonly vector: Uint8Array;
  /** The number of hits that are wanted. */
  readonly limit: number;
  /** It names only filter attributes. */
  readonly filter: Condition | undefined;
  /** The attributes that hits have. Undefined: all except the vector. */
  readonly names: readonly string[] | undefined;
  /** Hits beyond this many bytes come without their attributes. Undefined: the limit of a response. */
  readonly bytesMax?: number | undefined;
}

export interface SearchOutcome {
  /** The best of the range, or of its part before `next`. */
  readonly hits: readonly Hit[];
  /** Set if the time was up: the storage key from which the range has yet to be searched. */
  readonly next: Uint8Array | undefined;
  /** Whether the cache had no room for some of the entries. */
  readonly lacksRoom: boolean;
}

/**
 * A shard responds with what it has after this many milliseconds, and is asked again for the rest. No attempt of a router then runs into
 * its time limit, and the work for a search that was abandoned ends soon.
 */
export const SEARCH_PART_MS = 1_000;

// A slice takes about a millisecond, or up to three if it reads entries (E7). Its work is in the units of `Work`.
const SLICE_UNITS = 500;
const SLICE_BYTES = 256 * 1024;
const SLICE_CANDIDATES = 32;
const CODES_PER_UNIT = 8192;
const ROWS_PER_UNIT = 64;
const STEPS_PER_UNIT = 256;
/** Above this number, candidates are scored before the scan continues, which bounds their memory. */
const CANDIDATES_MAX = 4096;
/** A larger block is read again instead of copied. Changes that bring long filter values would otherwise let it grow without limit. */
const COPIED_BYTES_MAX = 2 * 1024 * 1024;

/** An entry that may be among the best, to judge by its codes. */
interface Candidate {
  readonly key: Uint8Array;
  readonly costMin: number;
}

/**
 * Searches a range of one shard in slices. The codes of an entry bound its cost from both sides. An entry is pruned if `limit`
 * others are sure to be better, and the rest are scored from the engine at the end. Hits are therefore exact, whatever the cache
 * holds.
 *
 * Entries may change between slices. Each key is visited once, and a hit has cost, filter values and attributes of one version.
 */
export class Search {
  readonly #operation: SearchOperation;
  readonly #cache: VectorCache;
  readonly #query: QuantizedQuery;
  readonly #entries: EntryReader;
  readonly #filter: ConditionEvaluator | undefined;
  readonly #names: ReadonlySet<string> | undefined;
  readonly #blockRows: number;
  readonly #sliceItems: number;
  #endsAt: number;
  /** Keys of the engine. */
  #at: Uint8Array;
  #to: Uint8Array;
  #ranking: Ranking;
  /** The highest costs that the best entries so far can have. Undefined: only exact costs are relied on. */
  #promised: LowestScores | undefined;
  #candidates: Candidate[] = [];
  /** Whether the candidates are being scored. The most promising one is then the last. */
  #isScoring = false;
  #lacksRoom = false;
  #units = 0;

  constructor(
    operation: SearchOperation,
    cache: VectorCache,
    layouts: Layouts,
    sliceItems: number | undefined,
  ) {
    const { index, vector, filter, limit, names } = operation;
    this.#names = names && new Set(names);
    this.#operation = operation;
    this.#cache = cache;
    this.#query = new QuantizedQuery(
      unpackVector(vector, new Float64Array(index.dimensions)),
      index.distance,
    );
    this.#entries = new EntryReader(index, layouts);
    this.#filter = filter && new ConditionEvaluator(filter, Number.POSITIVE_INFINITY);
    this.#sliceItems = sliceItems ?? Number.POSITIVE_INFINITY;
    this.#blockRows = Math.min(blockRowsOf(index.dimensions), this.#sliceItems);
    this.#endsAt = cache.clock.monotonic() + SEARCH_PART_MS;
    this.#at = itemKey(operation.from);
    this.#to = itemKey(operation.to);
    this.#ranking = new Ranking(limit, this.#operation.bytesMax);
    this.#promised = new LowestScores(limit);
  }

  /** The keys that the next slice will read from the engine. */
  ahead(codes: ShardCodes): readonly Wanted[] {
    if (this.#isScoring) return this.#candidates.slice(-SLICE_CANDIDATES).map(({ key }) => key);
    const held = codes.from(this.#at);
    if (held && this.#isAt(held)) return [...(held.changed?.values() ?? [])];
    return [{ ...this.#gapBefore(held), keys: this.#blockRows, bytes: SLICE_BYTES }];
  }

  step(codes: ShardCodes, state: Reader): SearchOutcome | 'more' {
    this.#units = 0;
    if (this.#isScoring) this.#scoreCandidates(state);
    else this.#scan(codes, state);
    this.#cache.work.keys += Math.ceil(this.#units);
    return this.#isScoring || !this.#isScanned() ? 'more' : this.#finish();
  }

  #isScanned(): boolean {
    return compareBytes(this.#at, this.#to) >= 0;
  }

  #isAt({ block }: CachedBlock): boolean {
    return compareBytes(block.from, this.#at) <= 0;
  }

  #gapBefore(held: CachedBlock | undefined): Range {
    const next = held?.block.from;
    return { from: this.#at, to: next && compareBytes(next, this.#to) < 0 ? next : this.#to };
  }

  /** Only the first block of a slice may need the engine, so that `ahead` can name its entries. */
  #scan(codes: ShardCodes, state: Reader): void {
    const now = this.#cache.clock.monotonic();
    const candidatesMax = this.#promised ? CANDIDATES_MAX : 0;
    for (let rows = 0; !this.#isScanned() && this.#candidates.length <= candidatesMax; ) {
      const held = codes.from(this.#at);
      if (!held || !this.#isAt(held) || held.changed) {
        if (rows > 0) break;
        if (held && this.#isAt(held)) this.#refresh(held, state);
        else this.#read(this.#gapBefore(held), codes, state);
        break;
      }
      this.#cache.use(held, now);
      this.#scanBlock(held);
      rows += held.block.rows;
      if (this.#units >= SLICE_UNITS || rows >= this.#sliceItems) break;
    }
    if (now >= this.#endsAt && !this.#isScanned() && this.#hasBegun()) this.#to = this.#at;
    if (this.#candidates.length <= (this.#isScanned() ? 0 : candidatesMax)) return;
    const costMax = this.#costMax();
    this.#candidates = this.#candidates
      .filter(({ costMin }) => costMin <= costMax)
      .sort((a, b) => b.costMin - a.costMin);
    this.#isScoring = true;
  }

  #hasBegun(): boolean {
    return compareBytes(storageKeyOf(this.#at), this.#operation.from) > 0;
  }

  /**
   * The pruning bound: enough entries with lower keys have at most this cost that no further entry with this cost or more can be among the
   * best.
   */
  #costMax(): number {
    return Math.min(this.#ranking.costMax, this.#promised?.last ?? Number.POSITIVE_INFINITY);
  }

  #scanBlock({ block, codes }: CachedBlock): void {
    const rows = this.#matchingRows(block);
    this.#at = block.to;
    if (rows.length === 1) return;
    const query = this.#query;
    this.#units += (rows.length * query.codes.length) / CODES_PER_UNIT;
    const dots = codes.arena.kernel.dots(query.codes, codes.start, rows);
    let costMax = this.#costMax();
    for (const row of query.prune(rows, dots, block, costMax)) {
      const costMin = query.bound(-1, dots, block, row);
      if (costMin >= costMax) continue;
      this.#candidates.push({ key: keyAt(block, row), costMin });
      this.#promised?.add(query.bound(1, dots, block, row));
      costMax = this.#costMax();
    }
  }

  /** The rows that are in the rest of the range and meet the filter, followed by that of the centre. */
  #matchingRows(block: Block): readonly number[] {
    const [first, end] = [rowFrom(block, this.#at), rowFrom(block, this.#to)];
    this.#units += 1 + block.rows / ROWS_PER_UNIT;
    if (!this.#filter && end - first === block.rows) return allRows(block.rows + 1);
    const matches = this.#filter && block.combinations.map((one) => this.#matches(one));
    const rows: number[] = [];
    for (let row = first; row < end; row++)
      if (!matches || matches[block.combinationOf[row] as number]) rows.push(row);
    rows.push(block.rows);
    return rows;
  }

  #matches(filters: Item): boolean {
    if (!this.#filter) return true;
    const isMet = this.#filter.evaluate(filters);
    this.#units += this.#filter.steps / STEPS_PER_UNIT;
    return isMet === true;
  }

  /** Scores the first entries of a range that has no block, and makes one of them if the cache has room. */
  #read(gap: Range, codes: ShardCodes, state: Reader): void {
    const { dimensions } = this.#operation.index;
    const hasRoom =
      !this.#lacksRoom && this.#cache.makeRoom(this.#blockRows * strideOf(dimensions));
    const builder = hasRoom ? new BlockBuilder(dimensions) : undefined;
    const cursor = state.range({ ...gap, deletedMax: SLICE_DELETED_MAX });
    try {
      for (let rows = 1, bytes = 0; ; rows++) {
        const pair = cursor.next();
        if (!pair) {
          this.#at = cursor.pausedAt ? afterKey(cursor.pausedAt) : gap.to;
          break;
        }
        const entry = this.#entries.read(pair.value);
        builder?.add(pair.key, entry);
        const cost = this.#offer(pair.key, entry);
        this.#promised?.add(cost);
        bytes += lengthAsJson(pair.value);
        if (rows < this.#blockRows && bytes < SLICE_BYTES) continue;
        this.#at = afterKey(pair.key);
        break;
      }
    } finally {
      cursor.close();
    }
    this.#lacksRoom = !builder || !codes.add(builder.finish({ from: gap.from, to: this.#at }));
  }

  /** Replaces a block by one that has its changes, and scans that. A block that would be too large, or needs a new centre, is only dropped. */
  #refresh(held: CachedBlock, state: Reader): void {
    const { block, owner } = held;
    const { dimensions } = this.#operation.index;
    const changed = [...(held.changed?.values() ?? [])].sort(compareBytes);
    const codes = codesOf(held.codes).slice();
    owner.drop(held);
    if (changed.length > block.changesLeft) return;
    if (block.rows + changed.length > 2 * this.#blockRows || block.bytes > COPIED_BYTES_MAX) return;
    const builder = new BlockBuilder(dimensions, { block, codes });
    let [row, bytes] = [0, 0];
    for (const key of changed) {
      for (const end = rowFrom(block, key); row < end; row++) builder.keep(row);
      if (row < block.rows && compareBytes(keyAt(block, row), key) === 0) row++;
      if (bytes > SLICE_BYTES) return;
      const value = state.get(key);
      if (value) builder.add(key, this.#entries.read(value));
      bytes += value ? lengthAsJson(value) : 0;
    }
    for (; row < block.rows; row++) builder.keep(row);
    this.#units += block.rows;
    owner.add(builder.finish(block));
    const fresh = owner.from(this.#at);
    if (fresh && this.#isAt(fresh)) this.#scanBlock(fresh);
  }

  #scoreCandidates(state: Reader): void {
    const candidates = this.#candidates;
    const countMax = Math.min(SLICE_CANDIDATES, this.#sliceItems);
    for (let count = 0, bytes = 0; count < countMax && bytes < SLICE_BYTES; count++) {
      const candidate = candidates.pop();
      if (!candidate || candidate.costMin > this.#ranking.costMax) {
        this.#candidates = [];
        this.#isScoring = false;
        return;
      }
      const value = state.get(candidate.key);
      if (value) this.#offer(candidate.key, this.#entries.read(value));
      bytes += value ? lengthAsJson(value) : 0;
    }
  }

  /** Makes the entry a hit if it is among the best so far. Returns its cost, which is infinite if it does not meet the filter. */
  #offer(key: Uint8Array, entry: VectorEntry): number {
    if (!this.#matches(entry.filters)) return Number.POSITIVE_INFINITY;
    const cost = this.#query.costOf(entry.vector);
    if (!this.#ranking.takes(cost, key)) return cost;
    const { index } = this.#operation;
    const isWanted = (name: string) => this.#names?.has(name) ?? name !== index.attribute;
    const item = encodeStoredItem(new Map([...entry.attributes()].filter(([n]) => isWanted(n))));
    const json = item.json.slice();
    this.#ranking.add({
      cost,
      key: key.slice(),
      item: { json, size: entry.size },
      bytes: json.length,
    });
    return cost;
  }

  #finish(): SearchOutcome | 'more' {
    const { from, to, limit } = this.#operation;
    // Entries were pruned in favour of candidates that have changed since. The second pass scores each before it relies on it.
    if (this.#promised && this.#ranking.costMax > this.#promised.last) {
      this.#promised = undefined;
      this.#ranking = new Ranking(limit, this.#operation.bytesMax);
      this.#at = itemKey(from);
      this.#endsAt = this.#cache.clock.monotonic() + SEARCH_PART_MS;
      return 'more';
    }
    const end = storageKeyOf(this.#to);
    const next = compareBytes(end, to) < 0 ? end : undefined;
    return { hits: this.#ranking.hits, next, lacksRoom: this.#lacksRoom };
  }
}
