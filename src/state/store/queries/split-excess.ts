import { SLICE_DELETED_MAX } from '../../../storage/engine/index.ts';
import { countsWithout } from '../commands/divide-shard.ts';
import { countMore, isDividing, splittable, uncountedPart } from '../commands/split-shard.ts';
import type { Counts } from '../shards/shards.ts';
import { type PrefetchPlan, type Query, withPrefetch } from './query.ts';

/** The number of items and of bytes in one slice, which takes less than 5 ms (E7). */
const SLICE_ITEMS = 500;
const SLICE_BYTES = 256 * 1024;

/**
 * Finds the `excess` of `divide-shard`. Undefined: the group is not dividing the shard at this hash. The count is kept in `Shard.tally`,
 * which is not part of the replicated state, so that writes between two slices change it.
 */
export function splitExcessOf(
  split: Parameters<typeof splittable>[0],
): Query<Counts | undefined | 'more'> {
  const ahead: PrefetchPlan = ({ shards }) => {
    const shard = shards.get(split.shard);
    const range = shard && shards.range(shard, shard.tally?.next);
    return range ? [[{ ...range, keys: SLICE_ITEMS, bytes: SLICE_BYTES }]] : [];
  };
  return withPrefetch(ahead, ({ shards, layouts, sliceItems = SLICE_ITEMS }, state) => {
    const shard = splittable(split, shards);
    if (!shard?.lower || !isDividing(shard, split.at)) return undefined;
    if (shard.tally?.at !== split.at) shard.tally = uncountedPart(shard, split.at, shards);
    const isDone = countMore(
      shard.tally,
      shard,
      sliceItems,
      SLICE_BYTES,
      state,
      layouts,
      SLICE_DELETED_MAX,
    );
    return isDone ? countsWithout(shard.lower, shard.tally) : 'more';
  });
}
