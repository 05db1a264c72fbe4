import type { Reader, Write } from '../../../storage/engine/index.ts';
import type { Action, StoredItem, WriteEffect } from '../../item/index.ts';
import type { GroupState } from '../group-state.ts';
import type { ReplicationSettings } from '../shards/settings.ts';
import type { Shard } from '../shards/shards.ts';
import { timestampIn } from '../stored-value.ts';
import { appendToFeeds } from './feeds.ts';
import { readTombstone, setTombstone } from './tombstones.ts';
import type { Version } from './versions.ts';

/** A change in a shard of a global table, before it is installed. */
export interface PendingChange {
  readonly shard: Shard;
  readonly key: Uint8Array;
  /** The stored value before the change. */
  readonly before: Uint8Array | undefined;
  readonly item: StoredItem | undefined;
  readonly isExpiry: boolean;
  /** When a transaction was prepared, as a timestamp. 0 or undefined: the change is made now. */
  readonly preparedAt: number | undefined;
  /** Set if another region has made the change. */
  readonly received: Version | undefined;
}

/** The effect of a successful action that has changed nothing. It must still supersede the earlier writes of other regions (U2). */
export function effectOfUnchanged(
  { kind }: Action,
  current: StoredItem | undefined,
): WriteEffect | undefined {
  if (kind === 'delete') return { kind };
  return current && (kind === 'put' || kind === 'update')
    ? { kind: 'put', item: current }
    : undefined;
}

/** Returns the timestamp of the change, and adds the writes for its tombstone and for the feeds. */
export function timestampChange(
  change: PendingChange,
  settings: ReplicationSettings,
  group: GroupState,
  state: Reader,
  writes: Write[],
): number {
  const { shard, key, before, item } = change;
  const tombstone = readTombstone(key, state);
  const replaced = tombstone?.timestamp ?? (before ? timestampIn(before) : 0);
  // An item that expires here completes the deferred expiry of another region.
  const received =
    change.isExpiry && tombstone ? { ...tombstone, isDeferred: false } : change.received;
  const version = received ?? localVersion(change, replaced, settings, group);
  const isNeeded = settings.feeds.length > 0 || shard.settings.retainedAfter !== undefined;
  const next = item || !isNeeded ? undefined : version;
  if (next || tombstone) setTombstone(shard, key, next, group.changes, writes);
  if (!received) appendToFeeds(shard, { ...version, key }, group, writes);
  return version.timestamp;
}

/** A write gets a higher timestamp than the version that it replaces, so a fast clock wins only between concurrent writes (U2). */
function localVersion(
  { item, isExpiry, preparedAt }: PendingChange,
  replaced: number,
  { closed }: ReplicationSettings,
  { journal }: GroupState,
): Version {
  const date = Math.max(preparedAt || journal.clock.present, closed + 1, replaced + 1);
  return { timestamp: isExpiry ? replaced : date, date, item };
}
