import {
  type ByteReader,
  type ByteWriter,
  compareBytes,
  toLatin1,
} from '../../../base/bytes/index.ts';
import type { Reader, Write } from '../../../storage/engine/index.ts';
import {
  EarlierLayouts,
  readList,
  readStoredItem,
  storagePlace,
  writeStoredItem,
} from '../../item/index.ts';
import type { GroupState } from '../group-state.ts';
import { type IndexEntry, updateEntry } from '../indexes/index-entries.ts';
import { ENTRIES_MAX, type ENTRY_LIFE_MS } from '../indexes/index-tombstones.ts';
import { isStorable } from '../keys.ts';
import { type CommandKind, done, refused } from './command-kind.ts';
import { readShardEpoch, type ShardEpoch, writeShardEpoch } from './shard-epoch.ts';

/**
 * Brings entries of a global index up to date. Each takes effect unless the index has a newer version of it (I2), so that a command may
 * come twice, late, or after a newer one.
 */
export interface UpdateEntriesCommand extends ShardEpoch {
  readonly kind: 'update-entries';
  /**
   * A session time that the group had reached before the sender read the items. The command is refused {@link ENTRY_LIFE_MS} later, because
   * the group forgets then which entries were removed meanwhile.
   */
  readonly readAfter: number;
  /** At most {@link ENTRIES_MAX}, each with another key. */
  readonly entries: readonly IndexEntry[];
}

export const updateEntries: CommandKind<UpdateEntriesCommand> = {
  kind: 'update-entries',
  code: 12,
  // New entries could be many times the reserve. They wait in their outboxes until there is free space (L4).
  usesReserve: ({ entries }) => entries.every(({ item }) => item === undefined),

  write(writer, command) {
    writeShardEpoch(writer, command);
    writer.varint(command.readAfter).varint(command.entries.length);
    const earlier = new EarlierLayouts();
    for (const entry of command.entries) writeEntry(writer, entry, earlier);
  },

  read(reader) {
    const shard = readShardEpoch(reader);
    const readAfter = reader.varint();
    const earlier = new EarlierLayouts();
    const entries = readList(reader, () => readEntry(reader, earlier));
    return { kind: 'update-entries', ...shard, readAfter, entries };
  },

  items: ({ entries }) => entries.map(({ key }) => key),

  isApplicable: ({ entries }) =>
    entries.length <= ENTRIES_MAX &&
    entries.every(({ key }) => isStorable(key)) &&
    new Set(entries.map(({ key }) => toLatin1(key))).size === entries.length,

  apply({ shard: id, epoch, readAfter, entries }, group, state) {
    const { removed, sessions, shards } = group;
    if (removed.isExpired(readAfter, sessions.time)) return refused(group, 'expired');
    const shard = shards.get(id);
    const isServed = shard?.epoch === epoch && shard.state === 'serving';
    if (!isServed || !entries.every(({ key }) => shards.covers(shard, storagePlace(key), key))) {
      return refused(group);
    }
    const writes: Write[] = [];
    const mayBeRemoved = mayHaveTombstones(entries, group, state);
    for (const entry of entries) updateEntry(shard, entry, mayBeRemoved, group, state, writes);
    return done(group, writes);
  },
};

/** The entries of a backfill come in order and lie close together, so that one look at their range usually saves two reads for each of them. */
function mayHaveTombstones(
  entries: readonly IndexEntry[],
  { removed, sessions }: GroupState,
  state: Reader,
): boolean {
  const [first, second] = entries;
  if (!first || !second) return true;
  let last = first.key;
  for (const { key } of entries) {
    if (compareBytes(key, last) < 0) return true;
    last = key;
  }
  return removed.hasAnyBetween(first.key, last, sessions.time, state);
}

function writeEntry(
  writer: ByteWriter,
  { key, version, item }: IndexEntry,
  earlier: EarlierLayouts,
): void {
  writer
    .bytes(key)
    .varint(version)
    .boolean(item !== undefined);
  if (item) writeStoredItem(writer, item, earlier);
}

function readEntry(reader: ByteReader, earlier: EarlierLayouts): IndexEntry {
  const key = reader.bytes();
  const version = reader.varint();
  return { key, version, item: reader.boolean() ? readStoredItem(reader, earlier) : undefined };
}
