import { compareBytes, copyBytes, equalBytes, toLatin1 } from '../../../base/bytes/index.ts';
import { invariant } from '../../../base/invariant/index.ts';
import type { Range, Reader } from '../../../storage/engine/index.ts';
import { inTable } from '../backups/cuts.ts';
import { decodeTombstone, isCollectable } from '../regions/tombstones.ts';
import { type ReplicatedChange, type Version, versionOfItem } from '../regions/versions.ts';
import type { Shard, Shards } from '../shards/shards.ts';
import { tombstoneTable } from '../shards/tombstone-tables.ts';
import { lengthAsJson } from '../stored-value.ts';
import { ITEM_SLICE, readSlice } from './item-slice.ts';
import { type PrefetchPlan, type Query, withPrefetch } from './query.ts';

export interface VersionSlice {
  /** In the order of their storage keys. The bytes are copies. */
  readonly changes: readonly ReplicatedChange[];
  /** The storage key at which to resume. Undefined at the end of the shard. */
  readonly next: Uint8Array | undefined;
  /** The size of what was read. */
  readonly bytes: number;
}

/**
 * Reads the items and tombstones of a shard that are dated after a timestamp, from a storage key on. Undefined: the shard is not served with
 * exactly these feeds. It might then miss later changes, or still take some from a removed region (U4).
 */
export function versionsAfter(
  id: number,
  feeds: readonly number[],
  timestamp: number,
  first: Uint8Array,
): Query<VersionSlice | undefined> {
  const ahead = versionsAhead(id, first);
  return withPrefetch(ahead, ({ shards, layouts, sliceItems = ITEM_SLICE.items }, state) => {
    const shard = shards.get(id);
    if (shard?.state !== 'serving' || shard.settings.replication?.feeds.join() !== feeds.join())
      return undefined;
    const { table } = shard;
    const slices = [
      versionsIn(
        rangeOf(shards, shard, table, first),
        table,
        (value) => versionOfItem(value, layouts),
        sliceItems,
        state,
      ),
      versionsIn(
        rangeOf(shards, shard, tombstoneTable(table), first),
        table,
        decodeTombstone,
        sliceItems,
        state,
      ),
    ];
    const [next] = slices.flatMap((slice) => slice.next ?? []).sort(compareBytes);
    const changes = withoutExpired(slices.flatMap((slice) => slice.changes))
      .filter(({ key, date }) => date > timestamp && (!next || compareBytes(key, next) < 0))
      .sort((a, b) => compareBytes(a.key, b.key));
    invariant(
      changes.every(
        ({ key }, i) => i === 0 || !equalBytes(key, (changes[i - 1] as ReplicatedChange).key),
      ),
      `[U5] a key of shard ${id} has both an item and a tombstone`,
    );
    return { changes, next, bytes: slices.reduce((sum, { bytes }) => sum + bytes, 0) };
  });
}

/** Leaves out the items whose expiry is deferred, since their tombstones are the newer versions. */
function withoutExpired(changes: readonly ReplicatedChange[]): readonly ReplicatedChange[] {
  const expired = new Set(changes.filter((one) => one.isDeferred).map(({ key }) => toLatin1(key)));
  return expired.size === 0
    ? changes
    : changes.filter(({ key, item }) => !item || !expired.has(toLatin1(key)));
}

export function versionsAhead(id: number, first: Uint8Array): PrefetchPlan {
  return aheadOf(id, first, (table) => [table, tombstoneTable(table)]);
}

export interface TombstoneSlice extends VersionSlice {
  /** The number of tombstones that were skipped because they are still needed. */
  readonly kept: number;
  /** The deferred expiries among them. */
  readonly deferred: readonly ReplicatedChange[];
}

/** The tombstones of a shard that may be deleted, from a storage key on. Undefined: it is not a served shard of a global table. */
export function tombstonesFrom(id: number, first: Uint8Array): Query<TombstoneSlice | undefined> {
  const ahead = aheadOf(id, first, (table) => [tombstoneTable(table)]);
  return withPrefetch(ahead, ({ shards, sliceItems = ITEM_SLICE.items }, state) => {
    const shard = shards.get(id);
    const settings = shard?.settings.replication;
    if (shard?.state !== 'serving' || !settings) return undefined;
    const range = rangeOf(shards, shard, tombstoneTable(shard.table), first);
    const slice = versionsIn(range, shard.table, decodeTombstone, sliceItems, state);
    const changes = slice.changes.filter((one) => isCollectable(one, shard.settings));
    const deferred = slice.changes.filter((one) => one.isDeferred);
    return { ...slice, changes, deferred, kept: slice.changes.length - changes.length };
  });
}

function rangeOf(shards: Shards, shard: Shard, table: number, first: Uint8Array): Range {
  return shards.range(shard, inTable(table, first), table);
}

function aheadOf(
  id: number,
  first: Uint8Array,
  tablesOf: (table: number) => readonly number[],
): PrefetchPlan {
  return ({ shards }) => {
    const shard = shards.get(id);
    const ranges = shard
      ? tablesOf(shard.table).map((table) => rangeOf(shards, shard, table, first))
      : [];
    return [
      ranges.map((range) => ({ ...range, keys: ITEM_SLICE.items + 1, bytes: ITEM_SLICE.bytes })),
    ];
  };
}

function versionsIn(
  range: Range,
  table: number,
  versionIn: (value: Uint8Array) => Version,
  keys: number,
  state: Reader,
): VersionSlice {
  const limits = { ...ITEM_SLICE, items: keys };
  const { items, next, bytes } = readSlice(state, range, table, limits, (key, record) => {
    const value = record.value();
    return [{ key, ...versionIn(copyBytes(value)) }, lengthAsJson(value)];
  });
  return { changes: items, next, bytes };
}
