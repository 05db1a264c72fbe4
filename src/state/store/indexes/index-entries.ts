import type { Reader, Write } from '../../../storage/engine/index.ts';
import { type StoredItem, storagePlace } from '../../item/index.ts';
import type { LayoutDictionary } from '../compact/layout-dictionary.ts';
import { addToContents, assertCounted, itemHashIn, removeFromContents } from '../contents.ts';
import { itemKey } from '../keys.ts';
import type { Sessions } from '../retries/sessions.ts';
import type { ChangeLog } from '../shards/change-log.ts';
import type { Shards } from '../shards/shards.ts';
import { countersOf, type Shard } from '../shards/shards.ts';
import { versionIn } from '../stored-value.ts';
import type { GroupCodes } from '../vectors/cache.ts';
import type { IndexTombstones } from './index-tombstones.ts';

/** The parts of a group's state that the entries of an index change. */
interface IndexGroup {
  readonly shards: Shards;
  readonly removed: IndexTombstones;
  readonly sessions: Sessions;
  readonly changes: ChangeLog;
  readonly layouts: LayoutDictionary;
  readonly codes: GroupCodes;
}

/** The newest state of an entry of a global index, as far as the sender knows. */
export interface IndexEntry {
  /** The storage key of the entry. */
  readonly key: Uint8Array;
  /** The version of the item that wrote or removed the entry. */
  readonly version: number;
  /** Undefined: the entry is removed. It is sent as JSON until the cluster has `compact-changes`. */
  readonly item: StoredItem | undefined;
}

/** Adds the writes for an entry of a shard that the group serves, unless the index has a newer version of it (I2). */
export function updateEntry(
  shard: Shard,
  { key: storageKey, version, item }: IndexEntry,
  mayBeRemoved: boolean,
  group: IndexGroup,
  state: Reader,
  writes: Write[],
): void {
  const { removed, sessions, changes } = group;
  const key = itemKey(storageKey);
  const old = state.get(key);
  // An entry that is there is newer than any removal of it.
  const removal = !old && mayBeRemoved ? removed.version(storageKey, sessions.time, state) : 0;
  const newest = old ? versionIn(old) : removal;
  if (newest >= version) return;
  if (!item) removed.add(storageKey, version, sessions.time, writes);
  if (!old && !item) return;
  shard.sequence += 1;
  const next = item && group.layouts.encode(item, version, shard.table);
  const hash = itemHashIn(storageKey);
  for (const contents of countersOf(shard, storageKey)) {
    if (old) removeFromContents(contents, hash, old);
    if (next) addToContents(contents, hash, next);
    assertCounted(contents);
  }
  writes.push({ key, value: next });
  changes.add(shard, storageKey, writes);
  group.codes.noteChange(shard.id, key);
}

/** Updates the entries if the group serves the shards of all of them, and otherwise changes nothing and returns false. */
export function updateOwnEntries(
  entries: readonly IndexEntry[],
  group: IndexGroup,
  state: Reader,
  writes: Write[],
): boolean {
  const owned: [Shard, IndexEntry][] = [];
  for (const entry of entries) {
    const shard = group.shards.at(storagePlace(entry.key), entry.key);
    if (shard?.state !== 'serving') return false;
    owned.push([shard, entry]);
  }
  for (const [shard, entry] of owned) {
    updateEntry(shard, entry, true, group, state, writes);
    group.shards.touch(shard.id);
  }
  return true;
}
