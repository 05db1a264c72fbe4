import type { Hash64 } from '../../../base/bytes/index.ts';
import { compareHash, storagePlace } from '../../item/index.ts';
import { storageKeyOf } from '../keys.ts';
import { firstPairIn } from '../pairs.ts';
import type { Query } from './query.ts';

/** The hash of a shard's partition key, if all its items have the same one. It reads only the first and the last key. */
export function onlyPartitionOf(id: number): Query<Hash64 | undefined> {
  return ({ shards }, state) => {
    const shard = shards.get(id);
    if (!shard) return undefined;
    const [first, last] = [false, true].map((reverse) => {
      const pair = firstPairIn(state, { ...shards.range(shard), reverse, keysOnly: true });
      return pair && storagePlace(storageKeyOf(pair.key)).hash;
    });
    return first && last && compareHash(first, last) === 0 ? first : undefined;
  };
}
