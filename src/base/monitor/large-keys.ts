import type { Hash64 } from '../bytes/index.ts';

/** A partition key that is too large for a shard and cannot be divided, in a group that the node leads. */
export interface LargeKey {
  readonly group: number;
  readonly shard: number;
  readonly hash: Hash64;
  readonly items: number;
  readonly bytes: number;
}
