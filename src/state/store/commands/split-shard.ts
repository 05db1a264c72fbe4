import { afterKey, equalBytes } from '../../../base/bytes/index.ts';
import type { Range, Reader } from '../../../storage/engine/index.ts';
import { boundKey, endsAfter, parseBound } from '../../item/index.ts';
import { addToContents, differenceOfContents, itemHashIn, noContents } from '../contents.ts';
import type { GroupState } from '../group-state.ts';
import { itemIn } from '../indexes/local-indexes.ts';
import { itemKey, shardKey, storageKeyOf } from '../keys.ts';
import { splitStepBytes } from '../rules.ts';
import { combinedSizes, completeSizes, countEntries, noEntries } from '../shards/index-sizes.ts';
import type { Counts, LowerPart, Shard, Shards } from '../shards/shards.ts';
import { type Layouts, lengthAsJson } from '../stored-value.ts';
import { type Applied, type CommandKind, done, refused } from './command-kind.ts';
import { readBound } from './new-shard.ts';
import { isCurrentPlan, type Planned } from './planned.ts';

/**
 * The group gets ready to divide a shard at a hash: it counts up to `keys` of the items below. The command is repeated until all of them
 * are counted. Then the group serves two shards in the place of the one, under the next epoch. From level 4 on, leaders propose
 * `divide-shard` instead.
 */
export interface SplitShardCommand extends Planned {
  readonly kind: 'split-shard';
  readonly shard: number;
  readonly epoch: number;
  /** A bound (item/bound.ts). */
  readonly at: string;
  readonly into: readonly [number, number];
  readonly keys: number;
}

export const splitShard: CommandKind<SplitShardCommand> = {
  kind: 'split-shard',
  code: 8,
  usesReserve: true,

  write(writer, { shard, epoch, at, into, keys, config }) {
    writer.varint(shard).varint(epoch).text(at);
    for (const id of into) writer.varint(id);
    writer.varint(keys).varint(config);
  },

  read: (reader) => ({
    kind: 'split-shard',
    shard: reader.varint(),
    epoch: reader.varint(),
    at: readBound(reader),
    into: [reader.varint(), reader.varint()],
    keys: reader.varint(),
    config: reader.varint(),
  }),

  reads({ shard: id, at, keys }, { shards }) {
    const shard = shards.get(id);
    if (!shard || at <= shard.hashStart) return undefined;
    const next = shard.lower?.at === at ? shard.lower.next : storageKeyOf(shards.range(shard).from);
    return { ranges: [uncountedRange({ at, next }, shard.table)], keys };
  },

  apply(command, group, state) {
    const { shards } = group;
    if (!isCurrentPlan(command, shards)) return refused(group);
    const { at, keys } = command;
    const shard = splittable(command, shards);
    if (!shard || isDividing(shard, at)) return refused(group);
    if (shard.lower?.at !== at) shard.lower = uncountedPart(shard, at, shards);
    if (!countMore(shard.lower, shard, keys, splitStepBytes(group), state, group.layouts))
      return done(group);
    return split(shard, shard.lower, command, group);
  },
};

type Split = Pick<SplitShardCommand, 'shard' | 'epoch' | 'at' | 'into'>;

/** The shard, if it is served under this epoch and has keys on both sides. */
export function splittable(
  { shard: id, epoch, at }: Omit<Split, 'into'>,
  shards: Shards,
): Shard | undefined {
  const shard = shards.idle(id, epoch);
  return shard && at > shard.hashStart && endsAfter(shard, at) ? shard : undefined;
}

/** Whether `divide-shard` has begun at this bound. Counting item by item never sets `next` to the bound of a hash. */
export function isDividing({ table, lower }: Readonly<Shard>, at: string): boolean {
  return lower?.at === at && equalBytes(lower.next, boundKey(table, parseBound(at)));
}

export function uncountedPart(shard: Shard, at: string, shards: Shards): LowerPart {
  const next = storageKeyOf(shards.range(shard).from);
  const indexSizes = completeSizes(shard.indexSizes) && noEntries(shard.settings.localIndexes);
  return { at, next, ...noContents(), indexSizes };
}

/** Replaces the shard by two. `counted` is what it has below the bound. */
export function split(
  shard: Shard,
  counted: Counts,
  { at, into: [lower, upper] }: Split,
  group: GroupState,
): Applied {
  const { shards } = group;
  const { id, epoch, table, hashStart, hashEnd } = shard;
  const range = { table, epoch: epoch + 1 };
  const rest = differenceOfContents(shard, counted);
  const below = counted.indexSizes;
  const above = combinedSizes(shard.indexSizes, -1, below);
  shards.remove(id);
  shards.serve({ ...range, id: lower, hashStart, hashEnd: at }, counted, shard, below);
  shards.serve({ ...range, id: upper, hashStart: at, hashEnd }, rest, shard, above);
  return done(group, [{ key: shardKey(id), value: undefined }]);
}

function uncountedRange({ at, next }: Pick<LowerPart, 'at' | 'next'>, table: number): Range {
  return { from: itemKey(next), to: itemKey(boundKey(table, parseBound(at))) };
}

/** Counts up to `keys` more items, of about `bytesMax` bytes at most. Returns true if all items are counted. */
export function countMore(
  lower: LowerPart,
  { table, settings }: Shard,
  keys: number,
  bytesMax: number,
  state: Reader,
  layouts: Layouts,
  deletedMax = Number.POSITIVE_INFINITY,
): boolean {
  const range = uncountedRange(lower, table);
  const cursor = state.range(Number.isFinite(deletedMax) ? { ...range, deletedMax } : range);
  try {
    for (let left = keys, bytes = 0; left > 0 && bytes < bytesMax; left--) {
      const pair = cursor.next();
      if (!pair) {
        if (cursor.pausedAt) lower.next = afterKey(storageKeyOf(cursor.pausedAt));
        return !cursor.pausedAt;
      }
      const key = storageKeyOf(pair.key);
      addToContents(lower, itemHashIn(key), pair.value);
      if (lower.indexSizes)
        countEntries(
          lower.indexSizes,
          settings.localIndexes,
          key,
          undefined,
          itemIn(pair.value, layouts),
        );
      bytes += lengthAsJson(pair.value);
      lower.next = afterKey(key);
    }
    return false;
  } finally {
    cursor.close();
  }
}
