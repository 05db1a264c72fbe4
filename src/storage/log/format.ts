import { crc32c, hexU32 } from '../../base/bytes/index.ts';
import type { LogEntry } from './types.ts';

/*
 * The format of the log's files. All numbers are big-endian.
 *
 * A segment is a file `gggggggg-ssssssss.log`. The first part is its generation in hexadecimal. Generations increase by one from
 * segment to segment and are never used again. The second part is its salt. Every checksum starts from a seed that is made of both.
 * Therefore, data of an earlier use of the file is never valid, and data of clients cannot look like a batch when the file is
 * scanned.
 *
 * A segment has batches, each at a multiple of 512 bytes and padded with zeros. A batch is one write:
 *
 *     magic u32 · generation u32 · sequence number u64 · length of the records u32 · number of records u32 ·
 *     length of the file u32 · checksum of all record headers u32 · checksum of these 32 bytes u32 · the records
 *
 * Sequence numbers increase by one over all segments. A record has this form:
 *
 *     kind u8, 0 u8 u16 · replica u32 · index u64 · term u64 · count u32 · length of the payload u32 ·
 *     checksum of the payload u32 · checksum of these 36 bytes u32 · the payload
 *
 * The checksum of the record headers therefore covers the payloads as well. The kinds are:
 *
 *     ENTRIES      `count` entries of one term from `index` on; per entry: kind u8 · length u32 · data.
 *                  They replace the entry at `index` and all entries after it.
 *     CARRY        the same for entries of an older segment, which are valid here from now on. They replace no others (L3).
 *     HARD_STATE   `term`, the commit index as `index`; payload: the vote, u64
 *     RESET        the replica's log is cleared and continues after {index, term}
 *     TRIM         the entries up to {index, term} are not needed any more
 *     REMOVE       nothing of the replica is needed any more, and damage to its earlier records does not matter
 *     RANGE        the replica's log has the entries after {index, term} up to the index in the payload, u64
 *     VOID         like REMOVE for every replica: the log was damaged, and it is not known what is missing (L2)
 *
 * The first batch of a segment begins with a RANGE and a HARD_STATE for every replica. The segments before it can therefore be
 * deleted, and entries that were lost with a missing segment are noticed.
 *
 * A spare segment begins with a mark, which the first batch overwrites: another magic u32 · the seed u32. A start need not search such
 * a segment for batches. The mark is optional, and builds that do not know it take it for old data.
 */

/**
 * Batches start at multiples of this number of bytes. A disk writes such a sector completely or not at all, so that a batch cannot
 * damage the one before it.
 */
export const ALIGNMENT = 512;
export const BATCH_MAGIC = 0x464c_5432;
const SPARE_MAGIC = 0x464c_5453;
export const BATCH_HEADER_BYTES = 36;
export const RECORD_HEADER_BYTES = 40;
export const ENTRY_HEADER_BYTES = 5;

export const ENTRIES = 1;
export const HARD_STATE = 2;
export const RESET = 3;
export const TRIM = 4;
export const REMOVE = 5;
export const CARRY = 6;
export const RANGE = 7;
export const VOID = 8;

export const ENTRY_KINDS: readonly LogEntry['kind'][] = ['normal', 'empty', 'config'];

export const HARD_STATE_BYTES = RECORD_HEADER_BYTES + 8;
export const RANGE_BYTES = RECORD_HEADER_BYTES + 8;

export function aligned(length: number): number {
  return Math.ceil(length / ALIGNMENT) * ALIGNMENT;
}

export interface SegmentName {
  readonly generation: number;
  readonly salt: number;
}

export function segmentFile({ generation, salt }: SegmentName): string {
  return `${hexU32(generation)}-${hexU32(salt)}.log`;
}

export function parseSegmentFile(file: string): SegmentName | undefined {
  const match = /^([0-9a-f]{8})-([0-9a-f]{8})\.log$/.exec(file);
  if (!match) return undefined;
  return {
    generation: Number.parseInt(match[1] as string, 16),
    salt: Number.parseInt(match[2] as string, 16),
  };
}

/** Returns the seed from which every checksum in the segment starts. */
export function segmentSeed({ generation, salt }: SegmentName): number {
  const bytes = new Uint8Array(8);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, generation);
  view.setUint32(4, salt);
  return crc32c(bytes);
}

/** Returns the first sector of a spare segment. */
export function spareMark(name: SegmentName): Uint8Array {
  const bytes = new Uint8Array(ALIGNMENT);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, SPARE_MAGIC);
  view.setUint32(4, segmentSeed(name));
  return bytes;
}

export function setUint64(view: DataView, at: number, value: number): void {
  view.setUint32(at, Math.floor(value / 0x1_0000_0000));
  view.setUint32(at + 4, value >>> 0);
}

export function getUint64(view: DataView, at: number): number {
  return view.getUint32(at) * 0x1_0000_0000 + view.getUint32(at + 4);
}

/** The position of an ENTRIES or CARRY record: its first byte, and its length including the header. */
export interface RecordPlace {
  readonly segment: number;
  readonly offset: number;
  readonly length: number;
}
