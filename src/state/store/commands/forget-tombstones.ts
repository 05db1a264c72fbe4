import type { Write } from '../../../storage/engine/index.ts';
import { readList, storagePlace } from '../../item/index.ts';
import { isStorable } from '../keys.ts';
import {
  isCollectable,
  isKeyOfItem,
  readTombstone,
  setTombstone,
  tombstoneKey,
} from '../regions/tombstones.ts';
import { type CommandKind, done, refused } from './command-kind.ts';
import { readShardEpoch, type ShardEpoch, writeShardEpoch } from './shard-epoch.ts';

/** Deletes tombstones that the leader has found at or below the shard's GC threshold. Each is checked again, since it may have been raised (U5). */
export interface ForgetTombstonesCommand extends ShardEpoch {
  readonly kind: 'forget-tombstones';
  /** The storage keys of their items. */
  readonly keys: readonly Uint8Array[];
}

export const forgetTombstones: CommandKind<ForgetTombstonesCommand> = {
  kind: 'forget-tombstones',
  code: 81,
  usesReserve: true,

  write(writer, command) {
    writeShardEpoch(writer, command);
    writer.varint(command.keys.length);
    for (const key of command.keys) writer.bytes(key);
  },

  read: (reader) => ({
    kind: 'forget-tombstones',
    ...readShardEpoch(reader),
    keys: readList(reader, () => reader.bytes()),
  }),

  items: ({ keys }) => keys.map(tombstoneKey),

  isApplicable: ({ keys }) => keys.every((key) => isStorable(key) && isKeyOfItem(key)),

  apply({ shard: id, epoch, keys }, group, state) {
    const shard = group.shards.idle(id, epoch);
    const settings = shard?.settings.replication;
    if (!settings) return refused(group);
    const writes: Write[] = [];
    for (const key of keys) {
      const tombstone = group.shards.covers(shard, storagePlace(key)) && readTombstone(key, state);
      if (tombstone && isCollectable(tombstone, shard.settings))
        setTombstone(shard, key, undefined, group.changes, writes);
    }
    return done(group, writes);
  },
};
