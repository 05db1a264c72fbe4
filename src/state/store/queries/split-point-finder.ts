import { afterKey, type Hash64 } from '../../../base/bytes/index.ts';
import { type Range, type Reader, SLICE_DELETED_MAX } from '../../../storage/engine/index.ts';
import { compareHash, hashToHex, storagePlace } from '../../item/index.ts';
import { storageKeyOf } from '../keys.ts';
import type { Shard } from '../shards/shards.ts';
import { sizeIn } from '../stored-value.ts';
import { onlyPartitionOf } from './only-partition.ts';
import { type Ahead, type Query, withAhead } from './query.ts';

/** The number of items and of bytes in one slice, which takes less than 5 ms (E7). */
const SLICE_ITEMS = 1_000;
const SLICE_BYTES = 256 * 1024;

/** The hash at which to split a shard, 16 hex digits. Undefined: it has less than two partitions, or the group does not hold it any more. */
export function splitPointOf(id: number): Query<string | undefined | 'more'> {
  let search: { readonly shard: Shard; readonly finder: SplitPointFinder } | undefined;
  const ahead: Ahead = ({ shards }) => {
    const shard = shards.get(id);
    const range = shard && shards.range(shard, search?.finder.from);
    return range ? [[{ ...range, keys: SLICE_ITEMS, bytes: SLICE_BYTES }]] : [];
  };
  return withAhead(ahead, (group, state) => {
    const { shards, sliceItems } = group;
    const shard = shards.get(id);
    if (!shard) return undefined;
    const range = (first: Uint8Array) => shards.range(shard, first);
    // A shard with a single partition key has no bound for its size, and would be read to its end.
    if (!search && onlyPartitionOf(id)(group, state)) return undefined;
    search ??= { shard, finder: new SplitPointFinder(range, shard.bytes, sliceItems) };
    // The shard may have gone between two steps.
    return search.shard === shard ? search.finder.step(state) : undefined;
  });
}

/**
 * Finds the hash that divides a shard into two halves of about the same size. The items of one partition stay together. The shard is read
 * in slices, and writes in between make the result a little less exact.
 */
class SplitPointFinder {
  readonly #range: (first: Uint8Array) => Range;
  readonly #half: number;
  readonly #sliceItems: number;
  #from: Uint8Array = new Uint8Array(0);
  #bytes = 0;
  #hash: Hash64 | undefined;
  /** The size of the partitions before the one that is being read. */
  #before = 0;

  /** `range` gives the engine's keys of the shard's items from a storage key on, and `bytes` is the size of all items. */
  constructor(range: (first: Uint8Array) => Range, bytes: number, sliceItems = SLICE_ITEMS) {
    this.#range = range;
    this.#half = bytes / 2;
    this.#sliceItems = sliceItems;
  }

  /** The storage key at which the next step begins. */
  get from(): Uint8Array {
    return this.#from;
  }

  /** Returns 16 hex digits, or undefined if the shard has less than two partitions. */
  step(state: Reader): string | undefined | 'more' {
    const cursor = state.range({ ...this.#range(this.#from), deletedMax: SLICE_DELETED_MAX });
    try {
      const bytesMax = this.#bytes + SLICE_BYTES;
      for (let items = 0; items < this.#sliceItems && this.#bytes < bytesMax; items++) {
        const pair = cursor.next();
        if (!pair) {
          if (!cursor.pausedAt) return undefined;
          this.#from = afterKey(storageKeyOf(cursor.pausedAt));
          return 'more';
        }
        const key = storageKeyOf(pair.key);
        const { hash } = storagePlace(key);
        if (!this.#hash || compareHash(this.#hash, hash) !== 0) {
          this.#before = this.#bytes;
          this.#hash = hash;
        }
        this.#bytes += sizeIn(pair.value);
        this.#from = afterKey(key);
        if (this.#bytes >= this.#half && this.#before > 0) return hashToHex(hash);
      }
      return 'more';
    } finally {
      cursor.close();
    }
  }
}
