import { compareBytes, readU32 } from '../../../base/bytes/index.ts';
import { levelFor } from '../../../base/levels/index.ts';
import type { Reader, Write } from '../../../storage/engine/index.ts';
import { readList, storagePlace } from '../../item/index.ts';
import { ItemChange } from '../item-change.ts';
import { isStorable } from '../keys.ts';
import { isKeyOfItem, tombstoneOf } from '../regions/tombstones.ts';
import { compareVersions, type ReplicatedChange, versionOfItem } from '../regions/versions.ts';
import type { Layouts } from '../stored-value.ts';
import { type CommandKind, done, refused } from './command-kind.ts';
import { READ_BYTES_MAX } from './prepare.ts';

/**
 * Installs the changes of another region that are newer than what the group has (U1). Order and repetition do not matter. If the result is
 * `locked`, the others have taken effect, and the command has to be sent again.
 */
export interface ApplyChangesCommand {
  readonly kind: 'apply-changes';
  /** The id of this region's feed for the sender. A shard without it takes nothing, so that a removed region is shut out (U6). */
  readonly feed: number;
  /** Of one table, in the order of their storage keys. */
  readonly changes: readonly ReplicatedChange[];
}

export const applyChanges: CommandKind<ApplyChangesCommand> = {
  kind: 'apply-changes',
  code: 80,
  level: levelFor('global-tables'),
  usesReserve: ({ changes }) => changes.every(({ item }) => !item),

  write(writer, { feed, changes }) {
    writer.varint(feed).varint(changes.length);
    for (const { key, timestamp, date, item } of changes) {
      writer
        .bytes(key)
        .varint(timestamp)
        .varint(date - timestamp)
        .boolean(item !== undefined);
      if (item) writer.varint(item.size).bytes(item.json);
    }
  },

  read: (reader) => ({
    kind: 'apply-changes',
    feed: reader.varint(),
    changes: readList(reader, () => {
      const [key, timestamp] = [reader.bytes(), reader.varint()];
      const date = timestamp + reader.varint();
      const item = reader.boolean() ? { size: reader.varint(), json: reader.bytes() } : undefined;
      return { key, timestamp, date, item };
    }),
  }),

  items: ({ changes }) => changes.map(({ key }) => key),

  // An item that came twice would be counted twice.
  isApplicable: ({ changes }) =>
    changes.every(({ key, item }, i) => {
      const before = changes[i - 1]?.key;
      if (!isStorable(key) || !isKeyOfItem(key) || item?.json.length === 0) return false;
      return !before || (compareBytes(before, key) < 0 && readU32(before, 0) === readU32(key, 0));
    }),

  apply({ feed, changes }, group, state) {
    const { shards, ledger } = group;
    const newer = [];
    let bytes = 0;
    for (const received of changes) {
      const place = storagePlace(received.key);
      const shard = shards.at(place);
      const settings = shard?.settings.replication;
      if (shard?.state !== 'serving' || !settings?.feeds.includes(feed)) return refused(group);
      if (bytes > READ_BYTES_MAX) return refused(group, 'too-heavy');
      const change = new ItemChange(received.key, place, shard, state);
      bytes += change.storedBytes;
      if (isNewer(received, change.stored, settings.gcThreshold, state, group.layouts))
        newer.push({ received, change, shard });
    }
    // The commit of a transaction would overwrite the change with an effect that was computed before.
    const free = newer.filter(({ received }) => !ledger.holder(received.key));
    const writes: Write[] = [];
    for (const { received, change, shard } of free) {
      change.effect = received.item ? { kind: 'put', item: received.item } : { kind: 'delete' };
      change.received = received;
      change.install(group, writes);
      shards.touch(shard.id);
    }
    return free.length === newer.length
      ? done(group, writes)
      : { ...refused(group, 'locked'), writes };
  },
};

/** A change at or below the floor has been here before. If its key holds nothing, the tombstone that beat it has been collected (U5). */
function isNewer(
  received: ReplicatedChange,
  value: Uint8Array | undefined,
  gcThreshold: number,
  state: Reader,
  layouts: Layouts,
): boolean {
  const held = value ? versionOfItem(value, layouts) : tombstoneOf(received.key, state);
  return held ? compareVersions(received, held) > 0 : received.timestamp > gcThreshold;
}
