import { afterKey } from '../../../base/bytes/index.ts';
import { levelFor } from '../../../base/levels/index.ts';
import type { Write } from '../../../storage/engine/index.ts';
import { storageKeyOf } from '../keys.ts';
import type { Shard } from '../shards.ts';
import { weightOf } from '../stored-value.ts';
import { type CommandKind, done, refused } from './command-kind.ts';
import { readShardEpoch, type ShardEpoch, writeShardEpoch } from './shard-epoch.ts';

/** One entry reads about so many bytes at most (E9). */
const STEP_BYTES = 256 * 1024;

/** The group lists up to `keys` more items in the expiry index that the shard had before it got its time to live (X3). */
export interface ListExpiryCommand extends ShardEpoch {
  readonly kind: 'list-expiry';
  readonly keys: number;
}

export const listExpiry: CommandKind<ListExpiryCommand> = {
  kind: 'list-expiry',
  code: 34,
  level: levelFor('time-to-live'),

  write(writer, command) {
    writeShardEpoch(writer, command);
    writer.varint(command.keys);
  },

  read: (reader) => ({ kind: 'list-expiry', ...readShardEpoch(reader), keys: reader.varint() }),

  reads({ shard: id, keys }, { shards }) {
    const shard = shards.get(id);
    return shard && { ranges: [shards.rest(shard, shard.unlisted)], keys };
  },

  apply({ shard: id, epoch, keys }, group, state) {
    const shard = group.shards.get(id);
    if (shard?.epoch !== epoch || !lacksExpiryEntries(shard)) return refused(group);
    const writes: Write[] = [];
    const cursor = state.range(group.shards.rest(shard, shard.unlisted));
    try {
      for (let left = keys, bytes = 0; left > 0 && bytes < STEP_BYTES; left--) {
        const pair = cursor.next();
        shard.unlisted = pair && afterKey(storageKeyOf(pair.key));
        if (!pair) break;
        group.expiry.change(shard, storageKeyOf(pair.key), undefined, pair.value, writes);
        bytes += weightOf(pair.value);
      }
    } finally {
      cursor.close();
    }
    return done(group, writes);
  },
};

/** Whether the shard is served and has items that may lack their entries. */
export function lacksExpiryEntries({ state, unlisted }: Readonly<Shard>): boolean {
  return state === 'serving' && unlisted !== undefined;
}
