import { afterKey, compareBytes, type Hash64 } from '../../../base/bytes/index.ts';
import { type Range, type Reader, SLICE_DELETED_MAX } from '../../../storage/engine/index.ts';
import {
  afterInseparable,
  boundIn,
  compareHash,
  hashAfter,
  separatingLength,
  storagePlace,
} from '../../item/index.ts';
import { storageKeyOf } from '../keys.ts';
import type { Shard } from '../shards/shards.ts';
import { sizeIn } from '../stored-value.ts';
import { onlyPartitionOf } from './only-partition.ts';
import { type PrefetchPlan, type Query, withPrefetch } from './query.ts';

/** The number of items and of bytes in one slice, which takes less than 5 ms (E7). */
const SLICE_ITEMS = 1_000;
const SLICE_BYTES = 256 * 1024;

/**
 * A partition key with this part of `splitBytes` is large. No more of it is cut off at a time, so that a key of any size is read twice in
 * all, and not once for each halving.
 */
const LARGE = 3 / 4;
/** Neighbours with less than this part of `splitBytes` stay with an indivisible key, since cutting them off would read all of that key. */
export const SMALL_REST = 1 / 16;

/** The limits for a shard that is split because of its size. */
export interface SizeRule {
  readonly splitBytes: number;
  /** Whether the shard may be cut within a partition key, as those of global indexes may. */
  readonly mayCutKeys: boolean;
  /** Whether it should be split for its load, too. Even a small rest is then cut off, since it may be the part that is busy. */
  readonly isBusy?: boolean;
}

/** The items at the beginning of a shard that no bound can separate, and that are too large for a shard by themselves. */
export interface IndivisibleKey {
  readonly hash: Hash64;
  /** The other items of the shard. */
  readonly rest: { readonly items: number; readonly bytes: number };
}

type SplitPoint = string | IndivisibleKey | undefined;

/**
 * The bound at which to split a shard. Undefined: there is none, or the group does not hold the shard any more. Without a rule, the shard is
 * split for its load, and never within a key: ascending sort keys would all go to the last shard anyway.
 */
export function splitPointOf(id: number): Query<string | undefined | 'more'>;
export function splitPointOf(id: number, rule: SizeRule | undefined): Query<SplitPoint | 'more'>;
export function splitPointOf(id: number, rule?: SizeRule): Query<SplitPoint | 'more'> {
  let search: { readonly shard: Shard; readonly finder: SplitPointFinder } | undefined;
  const ahead: PrefetchPlan = ({ shards }) => {
    const shard = shards.get(id);
    const range = shard && shards.rest(shard, search?.finder.from);
    return range ? [[{ ...range, keys: SLICE_ITEMS, bytes: SLICE_BYTES }]] : [];
  };
  return withPrefetch(ahead, (group, state) => {
    const { shards, sliceItems } = group;
    const shard = shards.get(id);
    if (!shard) return undefined;
    const range = (first: Uint8Array) => shards.rest(shard, first);
    if (!search && !rule && onlyPartitionOf(id)(group, state)) return undefined;
    search ??= { shard, finder: new SplitPointFinder(range, shard, rule, sliceItems) };
    // The shard may have gone between two steps.
    return search.shard === shard ? search.finder.step(state) : undefined;
  });
}

/** One pass over the items of a shard. */
interface Pass {
  /** The storage key at which it continues. */
  readonly from: Uint8Array;
  /** Gets each item. Anything but `more` ends the pass. */
  visit(key: Uint8Array, bytes: number): SplitPoint | 'more';
  /** The outcome if there is no further item. */
  end(): SplitPoint;
}

/** Reads a shard in slices. Writes in between make the result a little less exact. */
class SplitPointFinder {
  readonly #range: (first: Uint8Array) => Range;
  readonly #sliceItems: number;
  /** The next pass begins if one finds nothing. */
  readonly #passes: Pass[];
  #from: Uint8Array = FIRST;

  /** `range` gives the engine's keys of the shard's items from a storage key on. */
  constructor(
    range: (first: Uint8Array) => Range,
    shard: Readonly<Shard>,
    rule: SizeRule | undefined,
    sliceItems = SLICE_ITEMS,
  ) {
    this.#range = range;
    this.#sliceItems = sliceItems;
    this.#passes = [...(rule ? [new RestPass(shard, rule)] : []), new CutPass(shard.bytes, rule)];
  }

  /** The storage key at which the next step begins. */
  get from(): Uint8Array {
    return this.#from;
  }

  step(state: Reader): SplitPoint | 'more' {
    const [pass] = this.#passes;
    const found = pass && this.#slice(pass, state);
    if (found !== undefined) return found;
    this.#passes.shift();
    this.#from = FIRST;
    return this.#passes.length > 0 ? 'more' : undefined;
  }

  #slice(pass: Pass, state: Reader): SplitPoint | 'more' {
    const cursor = state.range({ ...this.#range(this.#from), deletedMax: SLICE_DELETED_MAX });
    try {
      for (let items = 0, bytes = 0; items < this.#sliceItems && bytes < SLICE_BYTES; items++) {
        const pair = cursor.next();
        if (!pair) {
          if (!cursor.pausedAt) return pass.end();
          this.#from = afterKey(storageKeyOf(cursor.pausedAt));
          return 'more';
        }
        this.#from = afterKey(storageKeyOf(pair.key));
        const size = sizeIn(pair.value);
        bytes += size;
        const found = pass.visit(this.#from.subarray(0, -1), size);
        if (found !== 'more') return found;
        if (compareBytes(pass.from, this.#from) > 0) {
          this.#from = pass.from;
          break;
        }
      }
      return 'more';
    } finally {
      cursor.close();
    }
  }
}

const FIRST: Uint8Array = new Uint8Array(0);

/** Finds out whether a shard is one indivisible key with a small rest. It skips the key, and reads only the rest. */
class RestPass implements Pass {
  from = FIRST;
  readonly #shard: Readonly<Shard>;
  readonly #rule: SizeRule;
  readonly #rest = { items: 0, bytes: 0 };
  #hash: Hash64 | undefined;

  constructor(shard: Readonly<Shard>, rule: SizeRule) {
    this.#shard = shard;
    this.#rule = rule;
  }

  visit(key: Uint8Array, bytes: number): undefined | 'more' {
    if (!this.#hash) {
      this.#hash = storagePlace(key).hash;
      this.from = afterInseparable(key, this.#rule.mayCutKeys);
      return 'more';
    }
    this.#rest.items++;
    this.#rest.bytes += bytes;
    const { splitBytes, isBusy } = this.#rule;
    return !isBusy && this.#rest.bytes < SMALL_REST * splitBytes ? 'more' : undefined;
  }

  end(): IndivisibleKey | undefined {
    const isTooLarge = this.#shard.bytes - this.#rest.bytes > this.#rule.splitBytes;
    return this.#hash && isTooLarge ? { hash: this.#hash, rest: this.#rest } : undefined;
  }
}

/**
 * Finds the bound that divides a shard into two halves of about the same size, between two partition keys. A large key is first cut off from
 * those before it. If it comes first, it is cut within, or else from those after it.
 */
class CutPass implements Pass {
  from = FIRST;
  readonly #half: number;
  readonly #large: number;
  readonly #mayCutKeys: boolean;
  #previous: { readonly key: Uint8Array; readonly hash: Hash64 } | undefined;
  #bytes = 0;
  /** The size of the partition keys before the one that is being read. */
  #before = 0;
  /** The best bound so far within the first partition key, as a prefix of a storage key. */
  #within: { readonly key: Uint8Array; readonly length: number } | undefined;

  /** `bytes` is the size of all items. */
  constructor(bytes: number, rule: SizeRule | undefined) {
    this.#half = bytes / 2;
    this.#large = rule ? LARGE * rule.splitBytes : Number.POSITIVE_INFINITY;
    this.#mayCutKeys = rule?.mayCutKeys ?? false;
  }

  visit(key: Uint8Array, bytes: number): string | 'more' {
    const previous = this.#previous;
    const { hash } = storagePlace(key);
    this.#previous = { key, hash };
    if (previous && compareHash(previous.hash, hash) !== 0) {
      // No other key can join the large one in a shard that ends right after its hash.
      if (this.#before === 0 && this.#bytes >= this.#large) return hashAfter(boundIn(previous.key));
      this.#before = this.#bytes;
    } else if (previous && this.#before === 0) this.#consider(previous.key, key);
    this.#bytes += bytes;
    const isLarge = this.#bytes - this.#before >= this.#large;
    if (this.#before > 0) return isLarge || this.#bytes >= this.#half ? boundIn(key) : 'more';
    if (!isLarge) return 'more';
    if (this.#within) return boundIn(this.#within.key, this.#within.length);
    this.from = afterInseparable(key, this.#mayCutKeys);
    return 'more';
  }

  end(): undefined {
    return undefined;
  }

  #consider(lower: Uint8Array, upper: Uint8Array): void {
    if (!this.#mayCutKeys || (this.#within && this.#bytes > this.#half)) return;
    const length = separatingLength(lower, upper);
    if (length !== undefined) this.#within = { key: upper, length };
  }
}
