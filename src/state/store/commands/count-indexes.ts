import { afterKey } from '../../../base/bytes/index.ts';
import { levelFor } from '../../../base/levels/index.ts';
import { countEntries, noEntries } from '../index-sizes.ts';
import { storageKeyOf } from '../keys.ts';
import { itemIn } from '../local-indexes.ts';
import { lacksIndexSizes } from '../shards.ts';
import { weightOf } from '../stored-value.ts';
import { type CommandKind, done, refused } from './command-kind.ts';
import { readShardEpoch, type ShardEpoch, writeShardEpoch } from './shard-epoch.ts';

/** One entry parses about so many bytes at most (E9). */
const STEP_BYTES = 256 * 1024;

/** The group counts the entries in local indexes of up to `keys` more items of a shard that does not know their sizes (I8). */
export interface CountIndexesCommand extends ShardEpoch {
  readonly kind: 'count-indexes';
  readonly keys: number;
}

export const countIndexes: CommandKind<CountIndexesCommand> = {
  kind: 'count-indexes',
  code: 26,
  level: levelFor('local-index-sizes'),
  usesReserve: () => true,

  write(writer, command) {
    writeShardEpoch(writer, command);
    writer.varint(command.keys);
  },

  read: (reader) => ({ kind: 'count-indexes', ...readShardEpoch(reader), keys: reader.varint() }),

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
    const cursor = state.range(shards.range(shard, counted.next));
    try {
      for (let left = keys, bytes = 0; left > 0 && bytes < STEP_BYTES; left--) {
        const pair = cursor.next();
        counted.next = pair && afterKey(storageKeyOf(pair.key));
        if (!pair) break;
        countEntries(
          counted,
          localIndexes,
          storageKeyOf(pair.key),
          undefined,
          itemIn(pair.value, group.layouts),
        );
        bytes += weightOf(pair.value);
      }
    } finally {
      cursor.close();
    }
    return done(group);
  },
};
