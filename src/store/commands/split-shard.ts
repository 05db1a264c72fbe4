import { afterKey } from '../../bytes/index.ts';
import type { Range, Reader } from '../../engine/index.ts';
import { hashBound, hashFromHex } from '../../item/index.ts';
import { FIRST_LEVEL } from '../../levels/index.ts';
import { countIn, differenceOf, itemHashIn, noContents } from '../contents.ts';
import { itemKey, shardKey, storageKeyOf } from '../keys.ts';
import type { LowerPart } from '../shards.ts';
import { type CommandKind, done, refused } from './command-kind.ts';
import { readHash } from './new-shard.ts';
import { follows, type Planned } from './planned.ts';
import { splitStepBytes } from './rules.ts';

/**
 * The group gets ready to divide a shard at a hash: it counts up to `keys` of the items below. The command is repeated until all of them
 * are counted. Then the group serves two shards in the place of the one, under the next epoch.
 */
export interface SplitShardCommand extends Planned {
  readonly kind: 'split-shard';
  readonly shard: number;
  readonly epoch: number;
  /** 16 hex digits. */
  readonly at: string;
  readonly into: readonly [number, number];
  readonly keys: number;
}

export const splitShard: CommandKind<SplitShardCommand> = {
  kind: 'split-shard',
  code: 8,
  level: FIRST_LEVEL,
  usesReserve: () => true,

  write(writer, { shard, epoch, at, into, keys, config }) {
    writer.varint(shard).varint(epoch).text(at);
    for (const id of into) writer.varint(id);
    writer.varint(keys).varint(config);
  },

  read: (reader) => ({
    kind: 'split-shard',
    shard: reader.varint(),
    epoch: reader.varint(),
    at: readHash(reader),
    into: [reader.varint(), reader.varint()],
    keys: reader.varint(),
    config: reader.varint(),
  }),

  reads({ shard: id, at, keys }, { shards }) {
    const shard = shards.get(id);
    if (!shard || at <= shard.hashStart) return undefined;
    const next = shard.lower?.at === at ? shard.lower.next : storageKeyOf(shards.range(shard).from);
    return { ranges: [uncounted({ at, next }, shard.table)], keys };
  },

  apply(command, group, state) {
    const { shards } = group;
    if (!follows(command, shards)) return refused(group);
    const { shard: id, epoch, at, into, keys } = command;
    const shard = shards.idle(id, epoch);
    if (!shard) return refused(group);
    const { table, hashStart, hashEnd } = shard;
    const isInside = at > hashStart && shards.covers(shard, { table, hash: hashFromHex(at) });
    if (!isInside) return refused(group);
    if (shard.lower?.at !== at) {
      const next = storageKeyOf(shards.range(shard).from);
      shard.lower = { at, next, ...noContents() };
    }
    if (!countMore(shard.lower, table, keys, splitStepBytes(group), state)) return done(group);

    const range = { table, epoch: epoch + 1 };
    const [lower, upper] = into;
    const rest = differenceOf(shard, shard.lower);
    shards.remove(id);
    shards.serve({ ...range, id: lower, hashStart, hashEnd: at }, shard.lower, shard);
    shards.serve({ ...range, id: upper, hashStart: at, hashEnd }, rest, shard);
    return done(group, [{ key: shardKey(id), value: undefined }]);
  },
};

function uncounted({ at, next }: Pick<LowerPart, 'at' | 'next'>, table: number): Range {
  return { from: itemKey(next), to: itemKey(hashBound(table, hashFromHex(at))) };
}

/** Counts up to `keys` more items, of about `bytesMax` bytes at most. Returns true if all items are counted. */
function countMore(
  lower: LowerPart,
  table: number,
  keys: number,
  bytesMax: number,
  state: Reader,
): boolean {
  const cursor = state.range(uncounted(lower, table));
  try {
    for (let left = keys, bytes = 0; left > 0 && bytes < bytesMax; left--) {
      const pair = cursor.next();
      if (!pair) return true;
      const key = storageKeyOf(pair.key);
      countIn(lower, itemHashIn(key), pair.value);
      bytes += pair.value.length;
      lower.next = afterKey(key);
    }
    return false;
  } finally {
    cursor.close();
  }
}
