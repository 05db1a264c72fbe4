import { itemIn } from '../indexes/local-indexes.ts';
import { storageKeyOf } from '../keys.ts';
import { countEntries, noEntries } from '../shards/index-sizes.ts';
import { lacksIndexSizes } from '../shards/shards.ts';
import { lengthAsJson } from '../stored-value.ts';
import { type CommandKind, done, refused } from './command-kind.ts';
import { type ScanCommand, type StepLimit, scanCodec, scanStep } from './shard-scan.ts';

const LIMIT: StepLimit = { bytes: 256 * 1024, measure: lengthAsJson };

/** The group counts the entries in local indexes of up to `keys` more items of a shard that does not know their sizes (I8). */
export type CountIndexesCommand = ScanCommand<'count-indexes'>;

export const countIndexes: CommandKind<CountIndexesCommand> = {
  ...scanCodec('count-indexes'),
  code: 26,
  usesReserve: true,

  reads({ shard: id, keys }, { shards }) {
    const shard = shards.get(id);
    return shard && { ranges: [shards.range(shard, shard.indexSizes?.next)], keys };
  },

  apply({ shard: id, epoch, keys }, group, state) {
    const { shards } = group;
    const shard = shards.get(id);
    if (shard?.epoch !== epoch || !lacksIndexSizes(shard)) return refused(group);
    const { localIndexes } = shard.settings;
    shard.indexSizes ??= noEntries(localIndexes, new Uint8Array(0));
    const counted = shard.indexSizes;
    scanStep(state, {
      range: shards.range(shard, counted.next),
      keys,
      limit: LIMIT,
      advance(next) {
        counted.next = next;
      },
      visit({ key, value }) {
        const item = itemIn(value, group.layouts);
        countEntries(counted, localIndexes, storageKeyOf(key), undefined, item);
      },
    });
    return done(group);
  },
};
