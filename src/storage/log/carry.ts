import type { EntryReader } from './entry-reader.ts';
import { ENTRY_HEADER_BYTES, RECORD_HEADER_BYTES } from './format.ts';
import type { LiveIndex } from './live-index.ts';
import type { LogEntry } from './types.ts';

/** The part of a record that is still needed and is to be written again in a newer segment (L3). */
export interface RelocatedRecord {
  readonly replica: number;
  /** The position of the record. */
  readonly segment: number;
  readonly offset: number;
  /** Entries of one term. */
  readonly entries: readonly LogEntry[];
}

/** Reads the records of the segment that are still needed: up to the given size, but at least one record. */
export async function readForRelocation(
  reader: EntryReader,
  live: LiveIndex,
  segment: number,
  bytesMax: number,
): Promise<RelocatedRecord[]> {
  const places = live.pinning(segment).flatMap((replica) => placesOf(live, replica, segment));
  const carried: RelocatedRecord[] = [];
  let bytes = 0;
  for (const { replica, offset, first, last, length } of places) {
    bytes += length;
    if (bytes > bytesMax && carried.length > 0) break;
    const entries = await reader.read(replica, first, last + 1, Number.POSITIVE_INFINITY);
    carried.push({ replica, segment, offset, entries });
  }
  return carried;
}

function placesOf(live: LiveIndex, replica: number, segment: number) {
  const places = [];
  const records = live.get(replica)?.records;
  for (let row = 0; records && row < records.size; row++) {
    if (records.segment(row) !== segment) continue;
    const [first, last] = [records.first(row), records.last(row)];
    places.push({
      replica,
      offset: records.offset(row),
      first,
      last,
      length: records.length(row),
    });
  }
  return places;
}

/** Returns the entries that were not trimmed or replaced since they were read. */
export function stillLive(live: LiveIndex, carried: readonly RelocatedRecord[]): RelocatedRecord[] {
  return carried.flatMap(({ replica, segment, offset, entries }) => {
    const records = live.get(replica)?.records;
    const last = entries.at(-1);
    if (!records || !last) return [];
    for (let row = 0; row < records.size; row++) {
      if (records.segment(row) !== segment || records.offset(row) !== offset) continue;
      const [from, to] = [records.first(row), records.last(row)];
      const live = entries.filter(({ index }) => index >= from && index <= to);
      return live.length > 0 ? [{ replica, segment, offset, entries: live }] : [];
    }
    return [];
  });
}

export function relocatedBytes(carried: readonly RelocatedRecord[]): number {
  let bytes = 0;
  for (const { entries } of carried) {
    bytes += RECORD_HEADER_BYTES;
    for (const { data } of entries) bytes += ENTRY_HEADER_BYTES + data.length;
  }
  return bytes;
}
