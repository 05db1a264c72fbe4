import { afterKey } from '../../../base/bytes/index.ts';
import { SLICE_DELETED_MAX } from '../../../storage/engine/index.ts';
import { storagePlace } from '../../item/index.ts';
import {
  dueSeconds,
  type ExpiryEntry,
  entryIn,
  entryKey,
  itemBytesMax,
  NOT_A_NUMBER,
  TOO_FAR,
} from '../expiry/entries.ts';
import { type Query, withPrefetch } from './query.ts';

/** The maximum number of entries that one slice scans (E7). */
const SLICE_ENTRIES = 1_000;

/** A place in the entries of one setting. Without a key, it is the beginning of the second. */
export interface ExpiryPlace {
  readonly second: number;
  readonly key?: Uint8Array;
}

export interface DueRequest {
  readonly id: number;
  readonly from: ExpiryPlace;
  /** The last second that is due. */
  readonly last: number;
  readonly entriesMax: number;
  readonly bytesMax: number;
}

export interface DueEntries {
  readonly entries: readonly ExpiryEntry[];
  /** The size of the entries and of the items that will be deleted, at most. */
  readonly bytes: number;
  /** Where the next slice begins. Undefined: there are no more entries that are due. */
  readonly next: ExpiryPlace | undefined;
  /** The first second of the entries that were skipped or are not due yet. Infinity: there are none. */
  readonly left: number;
  /** Whether an item was skipped because it is locked. */
  readonly isAnyLocked: boolean;
}

/** Finds the next entries for an `expire-items` command. It reads no item. */
export function dueEntries({
  id,
  from,
  last,
  entriesMax,
  bytesMax,
}: DueRequest): Query<DueEntries> {
  const range = { from: entryKey(id, from.second, from.key), to: entryKey(id + 1, 0) };
  const ahead = () => [[{ ...range, keys: entriesMax + 1, bytes: bytesMax }]];
  return withPrefetch(ahead, ({ shards, ledger }, state) => {
    const entries: ExpiryEntry[] = [];
    let [bytes, left, isAnyLocked] = [0, Number.POSITIVE_INFINITY, false];
    const endAt = (place: ExpiryPlace | undefined): DueEntries => {
      const next = place && place.second <= last ? place : undefined;
      if (place && !next) left = Math.min(left, place.second);
      return { entries, bytes, next, left, isAnyLocked };
    };
    const cursor = state.range({ ...range, deletedMax: SLICE_DELETED_MAX });
    try {
      for (let seen = 0; ; seen++) {
        const pair = cursor.next();
        if (!pair) return endAt(cursor.pausedAt && entryIn(afterKey(cursor.pausedAt)));
        const entry = entryIn(pair.key);
        const isFull = seen === SLICE_ENTRIES || entries.length === entriesMax || bytes >= bytesMax;
        if (isFull || entry.second > last) return endAt(entry);
        const shard = shards.at(storagePlace(entry.key));
        const isPresent = shard?.settings.expiry?.id === id;
        const isServed = shard?.state === 'serving';
        if (isPresent && (!isServed || ledger.holder(entry.key))) {
          left = Math.min(left, entry.second);
          isAnyLocked ||= isServed;
          continue;
        }
        entries.push(entry);
        bytes += entry.key.length + (isPresent ? itemBytesMax(pair.value) : 0);
      }
    } finally {
      cursor.close();
    }
  });
}

/** The numbers of items whose values never expire. */
export interface Unexpirable {
  readonly notNumbers: number;
  /** More than five years ago. */
  readonly tooOld: number;
  /** After the year 5137, as times in milliseconds are. */
  readonly tooFar: number;
}

/** Counts the served items that never expire, in slices. It scans `countMax` entries of each kind at most. */
export function countUnexpirable(
  id: number,
  now: number,
  countMax: number,
): Query<Unexpirable | 'more'> {
  const counts = { notNumbers: 0, tooOld: 0, tooFar: 0 };
  const ranges = (
    [
      ['notNumbers', NOT_A_NUMBER, NOT_A_NUMBER + 1],
      ['tooOld', NOT_A_NUMBER + 1, dueSeconds(now).first],
      ['tooFar', TOO_FAR, TOO_FAR + 1],
    ] as const
  ).map(([kind, from, to]) => ({ kind, from: entryKey(id, from), to: entryKey(id, to), seen: 0 }));
  const ahead = () => [
    ranges.map(({ from, to }) => ({ from, to, keys: SLICE_ENTRIES, bytes: SLICE_ENTRIES })),
  ];
  return withPrefetch(ahead, ({ shards }, state) => {
    let slice = SLICE_ENTRIES;
    for (let range = ranges[0]; range; range = ranges[0]) {
      const { from, to } = range;
      const cursor = state.range({ from, to, keysOnly: true, deletedMax: SLICE_DELETED_MAX });
      try {
        for (; range.seen < countMax; range.seen++) {
          if (slice-- === 0) return 'more';
          const pair = cursor.next();
          const last = pair?.key ?? cursor.pausedAt;
          if (!last) break;
          range.from = afterKey(last);
          if (!pair) return 'more';
          if (shards.at(storagePlace(entryIn(last).key))?.state === 'serving') counts[range.kind]++;
        }
      } finally {
        cursor.close();
      }
      ranges.shift();
    }
    return counts;
  });
}
