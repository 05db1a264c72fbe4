import { compareBytes } from '../../../base/bytes/index.ts';
import type { Write } from '../../../storage/engine/index.ts';
import { readList, storagePlace } from '../../item/index.ts';
import {
  dueSeconds,
  type ExpiryEntry,
  entryKey,
  expirySecondOf,
  isListable,
} from '../expiry/entries.ts';
import { isRetired } from '../expiry/expiry-index.ts';
import { ItemChange } from '../item-change.ts';
import { type CommandKind, done } from './command-kind.ts';

/** One entry reads about this many bytes at most (E9). The leader aims at less, but items may have grown since it looked. */
const STEP_BYTES = 1024 * 1024;

/**
 * The group deletes the items that the leader has found due in the expiry index. Each item is checked again, since it may have been
 * refreshed or locked meanwhile (X2). An entry of a setting that its shard no longer has is deleted, and its item stays.
 */
export interface ExpireItemsCommand {
  readonly kind: 'expire-items';
  readonly table: number;
  /** The id of the setting. */
  readonly id: number;
  /** A time that the cluster's clocks have shown, in milliseconds since the Unix epoch (X1). */
  readonly now: number;
  /** In the order of the index. */
  readonly entries: readonly ExpiryEntry[];
  /** These are the last entries of a setting that no shard has any more. */
  readonly isLast: boolean;
}

export const expireItems: CommandKind<ExpireItemsCommand> = {
  kind: 'expire-items',
  code: 35,
  usesReserve: true,

  write(writer, { table, id, now, entries, isLast }) {
    writer.varint(table).varint(id).varint(now).varint(entries.length);
    for (const { second, key } of entries) writer.varint(second).bytes(key);
    writer.boolean(isLast);
  },

  read: (reader) => ({
    kind: 'expire-items',
    table: reader.varint(),
    id: reader.varint(),
    now: reader.varint(),
    entries: readList(reader, () => ({ second: reader.varint(), key: reader.bytes() })),
    isLast: reader.boolean(),
  }),

  items({ now, entries }) {
    const { first, last } = dueSeconds(now);
    return entries.filter(({ second }) => first <= second && second <= last).map(({ key }) => key);
  },

  // An entry that came twice would take its item out of the shard's counts twice.
  isApplicable: ({ table, entries }) =>
    entries.every(
      (entry, i) =>
        isListable(entry.key) &&
        storagePlace(entry.key).table === table &&
        isAfter(entry, entries[i - 1]),
    ),

  apply(command, group, state) {
    const { shards, ledger, expiry } = group;
    const { table, id, now } = command;
    const { first, last } = dueSeconds(now);
    const writes: Write[] = [];
    let bytes = 0;
    for (const { second, key } of command.entries) {
      const place = storagePlace(key);
      const shard = shards.at(place);
      const settings = shard?.settings.expiry;
      if (!shard || settings?.id !== id) {
        writes.push({ key: entryKey(id, second, key), value: undefined });
        continue;
      }
      const isDue = first <= second && second <= last;
      const isLocked = ledger.holder(key) !== undefined;
      if (!isDue || isLocked || shard.state !== 'serving' || bytes >= STEP_BYTES) {
        expiry.wake(command, second);
        continue;
      }
      const change = new ItemChange(key, place, shard, state);
      const value = change.stored;
      bytes += change.storedBytes;
      const isRefreshed = !value || expirySecondOf(value, settings, group.layouts) !== second;
      if (isRefreshed) continue;
      change.effect = { kind: 'delete' };
      change.install(group, writes, 'service');
      shards.touch(shard.id);
      expiry.countExpired(id);
    }
    if (command.isLast && isRetired(id, shards.all(table))) expiry.forget(id);
    return done(group, writes);
  },
};

function isAfter(entry: ExpiryEntry, before: ExpiryEntry | undefined): boolean {
  return !before || (entry.second - before.second || compareBytes(entry.key, before.key)) > 0;
}
