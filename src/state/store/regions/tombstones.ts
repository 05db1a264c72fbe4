import { readU32 } from '../../../base/bytes/index.ts';
import type { Timestamp } from '../../../base/ports/index.ts';
import type { Reader, Write } from '../../../storage/engine/index.ts';
import { inTable } from '../backups/cuts.ts';
import { itemKey } from '../keys.ts';
import type { ChangeLog, LoggedShard } from '../shards/change-log.ts';
import type { ShardSettings } from '../shards/settings.ts';
import { FIRST_TOMBSTONE_TABLE, tombstoneTable } from '../shards/tombstone-tables.ts';
import {
  decodeStoredValue,
  encodeJsonValue,
  NO_LAYOUTS,
  timestampIn,
  versionIn,
} from '../stored-value.ts';
import type { Version } from './versions.ts';

const NO_ITEM = { json: new Uint8Array(0), size: 0 };
const DEFERRED_ITEM = { ...NO_ITEM, size: 1 };

/** The part of a shard that is needed here. */
interface TombstoneShard extends LoggedShard {
  readonly table: number;
  sequence: number;
  settings: ShardSettings;
}

/** False for the storage key of a tombstone or of a saved image. */
export function isKeyOfItem(key: Uint8Array): boolean {
  return readU32(key, 0) < FIRST_TOMBSTONE_TABLE;
}

/** The storage key of the tombstone for an item's storage key. */
export function tombstoneKey(key: Uint8Array): Uint8Array {
  return inTable(tombstoneTable(readU32(key, 0)), key);
}

export function decodeTombstone(value: Uint8Array): Version {
  const isDeferred = decodeStoredValue(value, NO_LAYOUTS).size === DEFERRED_ITEM.size;
  return { timestamp: timestampIn(value), date: versionIn(value), item: undefined, isDeferred };
}

export function readTombstone(key: Uint8Array, state: Reader): Version | undefined {
  const value = state.get(itemKey(tombstoneKey(key)));
  return value && decodeTombstone(value);
}

/** Tombstones up to this date may be deleted. Without peers, no older change can arrive. */
export function collectableUpTo({
  replication,
  retainedAfter = Number.POSITIVE_INFINITY,
}: ShardSettings): Timestamp {
  return replication?.feeds.length
    ? Math.min(replication.gcThreshold, retainedAfter)
    : retainedAfter;
}

export function isCollectable({ date, isDeferred }: Version, settings: ShardSettings): boolean {
  return !isDeferred && date <= collectableUpTo(settings);
}

/** Writes or deletes the tombstone for an item's storage key. */
export function setTombstone(
  shard: TombstoneShard,
  key: Uint8Array,
  version: Version | undefined,
  changes: ChangeLog,
  writes: Write[],
): void {
  const own = tombstoneKey(key);
  const item = version?.isDeferred ? DEFERRED_ITEM : NO_ITEM;
  const value = version && encodeJsonValue(item, version.date, version.timestamp);
  writes.push({ key: itemKey(own), value });
  shard.sequence += 1;
  changes.add(shard, own, writes);
}

/** A table may get its first replica during a move. The new group then learns it from the tombstones, so that a purge deletes them. */
export function noteTombstones(
  shard: Pick<TombstoneShard, 'table' | 'settings'>,
  pieces: readonly { readonly key: Uint8Array }[],
): void {
  const { table, settings } = shard;
  if (settings.replication || !pieces.some(({ key }) => readU32(key, 0) === tombstoneTable(table)))
    return;
  const replication = { feeds: [], closed: 0, gcThreshold: -1 };
  shard.settings = { ...settings, map: Math.max(1, settings.map), replication };
}
