import { boundKey, parseBound } from '../../item/index.ts';
import {
  differenceOfContents,
  isCounted,
  noContents,
  readContents,
  unionOfContents,
  writeContents,
} from '../contents.ts';
import {
  combinedSizes,
  isMiscounted,
  noEntries,
  readIndexSizes,
  writeIndexSizes,
} from '../shards/index-sizes.ts';
import type { Counts } from '../shards/shards.ts';
import { type CommandKind, done, refused } from './command-kind.ts';
import { readBound } from './new-shard.ts';
import { isCurrentPlan } from './planned.ts';
import { isDividing, type SplitShardCommand, split, splittable } from './split-shard.ts';

// A split copies no item, since both new shards stay in the group. But each of them needs exact counts of its contents, and only those
// of the whole shard are known. Counting the lower part within entries of the log makes every replica read it, and holds up the group's
// writes meanwhile. The leader alone can count in the background, but its result is outdated by the time that an entry with it is
// applied.
//
// The leader therefore proposes a number that writes do not change. With the first entry, `Shard.lower` begins as a copy of the shard's
// counts, and from then on follows every change below the bound. It thus exceeds the true counts of the lower part by a constant: what
// the upper part had at that entry. The leader counts the lower part at its own pace (queries/split-excess.ts), and proposes the
// difference as the `excess` of the second entry. Each replica subtracts it, and has the exact counts at that entry, however late it
// comes.
//
// For example, a shard has 100 items at the first entry, 60 of them below the bound. After 5 more were put there, `lower` is 105 and
// the leader counts 65, so the excess is 40. If another 2 arrive before the second entry, the lower shard begins with 107 - 40 = 67
// items.

/** Splits a shard at a bound in two entries, neither of which reads an item. Only the second one has an `excess`. */
export interface DivideShardCommand extends Omit<SplitShardCommand, 'kind' | 'keys'> {
  readonly kind: 'divide-shard';
  readonly excess: Counts | undefined;
}

export const divideShard: CommandKind<DivideShardCommand> = {
  kind: 'divide-shard',
  code: 27,
  usesReserve: true,

  write(writer, { shard, epoch, at, into, config, excess }) {
    writer.varint(shard).varint(epoch).text(at);
    for (const id of into) writer.varint(id);
    writer.varint(config).boolean(excess !== undefined);
    if (!excess) return;
    writeContents(writer, excess);
    writeIndexSizes(writer, excess.indexSizes);
  },

  read: (reader) => ({
    kind: 'divide-shard',
    shard: reader.varint(),
    epoch: reader.varint(),
    at: readBound(reader),
    into: [reader.varint(), reader.varint()],
    config: reader.varint(),
    excess: reader.boolean()
      ? { ...readContents(reader), indexSizes: readIndexSizes(reader) }
      : undefined,
  }),

  apply(command, group) {
    const { shards } = group;
    if (!isCurrentPlan(command, shards)) return refused(group);
    const { at, excess } = command;
    const shard = splittable(command, shards);
    if (!shard) return refused(group);
    if (!shard.lower || !isDividing(shard, at)) {
      if (excess) return refused(group);
      const next = boundKey(shard.table, parseBound(at));
      const indexSizes = combinedSizes(shard.indexSizes, 1, noEntries(shard.settings.localIndexes));
      shard.lower = { at, next, ...unionOfContents(shard, noContents()), indexSizes };
      return done(group);
    }
    if (!excess) return done(group);
    const below = countsWithout(shard.lower, excess);
    const isPossible = [below, countsWithout(shard, below)].every(
      (part) => isCounted(part) && !isMiscounted(part.indexSizes),
    );
    return isPossible ? split(shard, below, command, group) : refused(group);
  },
};

export function countsWithout(all: Counts, part: Counts): Counts {
  return {
    ...differenceOfContents(all, part),
    indexSizes: combinedSizes(all.indexSizes, -1, part.indexSizes),
  };
}
