import { afterKey } from '../../../base/bytes/index.ts';
import { levelFor } from '../../../base/levels/index.ts';
import { countIn, itemHashIn } from '../contents.ts';
import { storageKeyOf } from '../keys.ts';
import { START } from '../sections/sections.ts';
import { versionIn } from '../stored-value.ts';
import { type CommandKind, done, refused } from './command-kind.ts';
import { readShardEpoch, type ShardEpoch, writeShardEpoch } from './shard-epoch.ts';

/** One entry reads about so many bytes at most (E9). */
const STEP_BYTES = 512 * 1024;

/** The group counts up to `keys` more items of a shard that it has reclaimed. When all are counted, it serves the shard. */
export interface RecountShardCommand extends ShardEpoch {
  readonly kind: 'recount-shard';
  readonly keys: number;
}

export const recountShard: CommandKind<RecountShardCommand> = {
  kind: 'recount-shard',
  code: 25,
  level: levelFor('rebuild'),
  usesReserve: () => true,

  write(writer, command) {
    writeShardEpoch(writer, command);
    writer.varint(command.keys);
  },

  read: (reader) => ({ kind: 'recount-shard', ...readShardEpoch(reader), keys: reader.varint() }),

  reads({ shard: id, keys }, { shards }) {
    const shard = shards.get(id);
    return shard && { ranges: [shards.range(shard, shard.cursor.items.from)], keys };
  },

  apply({ shard: id, epoch, keys }, group, state) {
    const { shards } = group;
    const shard = shards.get(id);
    if (shard?.epoch !== epoch || shard.state !== 'reclaiming') return refused(group);
    let { from } = shard.cursor.items;
    const cursor = state.range(shards.range(shard, from));
    try {
      for (let left = keys, bytes = 0; from && left > 0 && bytes < STEP_BYTES; left--) {
        const pair = cursor.next();
        from = pair && afterKey(storageKeyOf(pair.key));
        if (!pair) break;
        countIn(shard, itemHashIn(storageKeyOf(pair.key)), pair.value);
        // The items of a move that never ended have versions that the group has not counted to (S5).
        shard.sequence = Math.max(shard.sequence, versionIn(pair.value));
        bytes += pair.value.length;
      }
    } finally {
      cursor.close();
    }
    shard.cursor = from ? { ...START, items: { ...START.items, from } } : START;
    if (!from) {
      shard.state = 'serving';
      group.expiry.review(shard);
      group.deletions.noteAnywhere(group.index);
    }
    return done(group);
  },
};
