import { compareBytes, readU32 } from '../../../base/bytes/index.ts';
import { type Timestamp, toMs } from '../../../base/ports/index.ts';
import type { Reader, Write } from '../../../storage/engine/index.ts';
import { storagePlace } from '../../item/index.ts';
import { hasRule } from '../../rules/index.ts';
import { dueSeconds, expirySecondOf } from '../expiry/entries.ts';
import { ItemChange } from '../item-change.ts';
import { isStorable } from '../keys.ts';
import { isKeyOfItem, readTombstone, setTombstone } from '../regions/tombstones.ts';
import {
  compareVersions,
  isExpiry,
  type ReplicatedChange,
  readChanges,
  versionOfItem,
  writeChanges,
} from '../regions/versions.ts';
import type { ShardSettings } from '../shards/settings.ts';
import { type Layouts, timestampIn } from '../stored-value.ts';
import { type CommandKind, done, refused } from './command-kind.ts';
import { READ_BYTES_MAX } from './prepare.ts';

/**
 * Installs the changes of another region that are newer than what the group has (U1). Order and repetition do not matter. If the result is
 * `locked`, the others have taken effect, and the command has to be sent again.
 */
export interface ApplyChangesCommand {
  readonly kind: 'apply-changes';
  /** The id of this region's feed for the sender. A shard without it accepts nothing, so that a removed region is fenced off (U6). */
  readonly feed: number;
  /** The changes of one table, in the order of their storage keys. */
  readonly changes: readonly ReplicatedChange[];
  /** This region's time in milliseconds. An expiry of an item that is not due by then is deferred (U10). */
  readonly now?: number | undefined;
}

/** From level 6 on, this `feed` marks the unsent writes of a removed region. The newer ones become writes of this region. */
export const RECOVERED = 0;
/** From level 6 on, this `feed` marks deferred expiries that this region tries again. No real feed has such an id. */
export const DEFERRED = 2 ** 30;

/** How a received change is handled. `cancel` drops a deferred expiry, and keeps its item. `serve` installs an item beside its deferred expiry. */
type ChangeDecision = 'install' | 'defer' | 'cancel' | 'serve' | 'ignore';

export const applyChanges: CommandKind<ApplyChangesCommand> = {
  kind: 'apply-changes',
  code: 80,
  usesReserve: ({ changes }) => changes.every(({ item }) => !item),

  write(writer, { feed, changes, now }) {
    writeChanges(writer.varint(feed), changes);
    if (now !== undefined) writer.varint(now);
  },

  read: (reader) => ({
    kind: 'apply-changes',
    feed: reader.varint(),
    changes: readChanges(reader),
    now: reader.remaining > 0 ? reader.varint() : undefined,
  }),

  items: ({ changes }) => changes.map(({ key }) => key),

  // A duplicate item would be counted twice.
  isApplicable: ({ feed, changes, now }) =>
    (feed !== DEFERRED || now !== undefined) &&
    changes.every(({ key, item }, i) => {
      const before = changes[i - 1]?.key;
      if (!isStorable(key) || !isKeyOfItem(key) || item?.json.length === 0) return false;
      return !before || (compareBytes(before, key) < 0 && readU32(before, 0) === readU32(key, 0));
    }),

  apply({ feed, changes, now }, group, state) {
    const { shards, ledger } = group;
    const newer = [];
    let bytes = 0;
    for (const received of changes) {
      const place = storagePlace(received.key);
      const shard = shards.at(place);
      const threshold = shard && thresholdFor(feed, shard.settings);
      if (shard?.state !== 'serving' || threshold === undefined) return refused(group);
      if (bytes > READ_BYTES_MAX) return refused(group, 'too-heavy');
      const change = new ItemChange(received.key, place, shard, state);
      bytes += change.storedBytes;
      const isEarly = isEarlyExpiry(received, change.stored, shard.settings, now, group.layouts);
      let verdict: ChangeDecision = 'ignore';
      if (feed === DEFERRED)
        verdict = retryVerdict(received, change.stored, isEarly, shard.settings, state);
      else if (isNewer(received, change.stored, threshold, state, group.layouts))
        verdict = isEarly ? 'defer' : 'install';
      else if (
        feed !== RECOVERED &&
        hasRule(group.level, 'overtaken-items') &&
        isOvertaken(received, change.stored, state)
      )
        verdict = 'serve';
      if (verdict !== 'ignore') newer.push({ received, change, shard, verdict });
    }
    // The commit of a transaction would overwrite the change with an effect that was computed before.
    const free = newer.filter(({ received }) => !ledger.holder(received.key));
    const writes: Write[] = [];
    for (const { received, change, shard, verdict } of free) {
      if (verdict === 'install' || verdict === 'serve') {
        const expiry = verdict === 'serve' ? readTombstone(received.key, state) : undefined;
        change.effect = received.item ? { kind: 'put', item: received.item } : { kind: 'delete' };
        if (feed !== RECOVERED) change.received = received;
        change.install(group, writes);
        if (expiry) setTombstone(shard, received.key, expiry, group.changes, writes);
      } else {
        const tombstone = verdict === 'defer' ? { ...received, isDeferred: true } : undefined;
        setTombstone(shard, received.key, tombstone, group.changes, writes);
      }
      shards.touch(shard.id);
    }
    return free.length === newer.length
      ? done(group, writes)
      : { ...refused(group, 'locked'), writes };
  },
};

/**
 * A change at or below the GC threshold was received before. If its key holds nothing, the tombstone that superseded it has been
 * collected (U5).
 */
function isNewer(
  received: ReplicatedChange,
  value: Uint8Array | undefined,
  gcThreshold: number,
  state: Reader,
  layouts: Layouts,
): boolean {
  const held = readTombstone(received.key, state) ?? (value && versionOfItem(value, layouts));
  return held ? compareVersions(received, held) > 0 : received.timestamp > gcThreshold;
}

/** Whether the expiry of this item has arrived before it, and was deferred, so that an older version would be served until it is due (U10). */
function isOvertaken(
  { key, timestamp, item }: ReplicatedChange,
  value: Uint8Array | undefined,
  state: Reader,
): boolean {
  if (!item || !value || timestampIn(value) >= timestamp) return false;
  const held = readTombstone(key, state);
  return held?.isDeferred === true && held.timestamp === timestamp;
}

/** A table without peers has no region to agree with, and keeps the item unless a newer write had replaced it. */
function retryVerdict(
  { key, timestamp }: ReplicatedChange,
  value: Uint8Array | undefined,
  isEarly: boolean,
  { replication }: ShardSettings,
  state: Reader,
): ChangeDecision {
  const held = readTombstone(key, state);
  if (!held?.isDeferred || held.timestamp !== timestamp) return 'ignore';
  if (!isEarly) return 'install';
  return value && timestampIn(value) === timestamp && !replication?.feeds.length
    ? 'cancel'
    : 'ignore';
}

/** The date up to which tombstones may be missing. Undefined: the shard takes no changes from this source. */
function thresholdFor(
  feed: number,
  { replication, isDraining, retainedAfter }: ShardSettings,
): Timestamp | undefined {
  if (feed === RECOVERED) return isDraining ? undefined : retainedAfter;
  return feed === DEFERRED || replication?.feeds.includes(feed)
    ? replication?.gcThreshold
    : undefined;
}

/** The item's time decides if this region has the version that expired, and a time to live. Otherwise it is only known to be due at the expiry's date. */
function isEarlyExpiry(
  received: ReplicatedChange,
  value: Uint8Array | undefined,
  { expiry }: ShardSettings,
  now: number | undefined,
  layouts: Layouts,
): boolean {
  if (now === undefined || !value || !isExpiry(received)) return false;
  const second =
    expiry && timestampIn(value) === received.timestamp && expirySecondOf(value, expiry, layouts);
  return second ? second > dueSeconds(now).last : toMs(received.date) > now;
}
