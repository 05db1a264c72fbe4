import { ByteReader, ByteWriter, crc32c } from '../../base/bytes/index.ts';

/*
 * The format of a snapshot, which has the whole state of a replica after one applied entry (E3). All numbers are big-endian.
 *
 *     head    magic u32 · format u32 · index u64 · term u64 · length of meta u32 · checksum of these 28 bytes u32 ·
 *             meta · checksum of meta u32
 *     chunks  length u32 · number of pairs u32 · checksum of the pairs u32 · checksum of these 12 bytes u32 · the pairs,
 *             each: length of the key as a varint · key · length of the value as a varint · value
 *     end     a chunk header with length 0 and with the number of all pairs · the snapshot's checksum u32
 *
 * Keys ascend over the whole snapshot. The checksums of the chunk headers form a chain: each one starts from that of the header before
 * it, and the first one from that of the head. Therefore, no chunk can be left out, repeated or taken from another snapshot. The last
 * checksum is that of the whole snapshot.
 */

export const HEAD_BYTES = 32;
export const CHUNK_HEADER_BYTES = 16;
/**
 * A chunk is complete when it has reached this size. The last pair may exceed it. Filling a chunk takes half a millisecond without
 * a pause.
 */
export const CHUNK_BYTES = 32 * 1024;
/** The maximum length of a chunk, in bytes. A pair is an item of at most 400 KB or one of Flotilla's own records. */
export const CHUNK_BYTES_MAX = 64 * 1024 * 1024;

const MAGIC = 0x464c_534e;
const FORMAT = 1;

/** The description of a snapshot. */
export interface SnapshotHead {
  /** The last entry whose effects are in the state. */
  readonly index: number;
  readonly term: number;
  /** Empty in every snapshot so far. */
  readonly meta: Uint8Array;
}

/** A snapshot does not have the content that was sent. */
export class SnapshotDamagedError extends Error {
  override readonly name = 'SnapshotDamagedError';
  /** The position of the damage, in bytes from the start of the snapshot. */
  readonly offset: number;
  constructor(offset: number, reason: string) {
    super(`the snapshot is damaged at byte ${offset}: ${reason}`);
    this.offset = offset;
  }
}

/** Returns the head, and the checksum with which the chain of chunks starts. */
export function encodeHead({ index, term, meta }: SnapshotHead): {
  bytes: Uint8Array;
  chain: number;
} {
  const writer = new ByteWriter(HEAD_BYTES + meta.length + 4);
  writer.u32(MAGIC).u32(FORMAT).u64(index).u64(term).u32(meta.length);
  const head = crc32c(writer.view());
  const chain = crc32c(meta, head);
  return { bytes: writer.u32(head).raw(meta).u32(chain).take(), chain };
}

/** Returns the length of the head with its meta. Returns undefined if the first 32 bytes are damaged. */
export function headLength(bytes: Uint8Array): number | undefined {
  if (bytes.length < HEAD_BYTES) return undefined;
  const reader = new ByteReader(bytes);
  const known = reader.u32() === MAGIC && reader.u32() === FORMAT;
  const metaLength = new ByteReader(bytes, 24).u32();
  const checksum = new ByteReader(bytes, 28).u32();
  if (!known || checksum !== crc32c(bytes, 0, 0, 28)) return undefined;
  return HEAD_BYTES + metaLength + 4;
}

/** Decodes the head, whose length `headLength` has returned. Returns undefined if it is damaged. */
export function decodeHead(bytes: Uint8Array): { head: SnapshotHead; chain: number } | undefined {
  const reader = new ByteReader(bytes, 8);
  const index = reader.u64();
  const term = reader.u64();
  const meta = new ByteReader(bytes, HEAD_BYTES).raw(reader.u32()).slice();
  const chain = crc32c(meta, reader.u32());
  if (new ByteReader(bytes, bytes.length - 4).u32() !== chain) return undefined;
  return { head: { index, term, meta }, chain };
}

export interface ChunkHeader {
  readonly length: number;
  readonly pairs: number;
  readonly checksum: number;
  /** The checksum of this header, from which that of the next one starts. */
  readonly chain: number;
}

export function encodeChunkHeader(
  length: number,
  pairs: number,
  checksum: number,
  chain: number,
): { bytes: Uint8Array; chain: number } {
  const writer = new ByteWriter(CHUNK_HEADER_BYTES).u32(length).u32(pairs).u32(checksum);
  const next = crc32c(writer.view(), chain);
  return { bytes: writer.u32(next).take(), chain: next };
}

/** Decodes a chunk header. Returns undefined if it is damaged or does not follow the header with the checksum `chain`. */
export function decodeChunkHeader(bytes: Uint8Array, chain: number): ChunkHeader | undefined {
  if (bytes.length < CHUNK_HEADER_BYTES) return undefined;
  const reader = new ByteReader(bytes);
  const header = {
    length: reader.u32(),
    pairs: reader.u32(),
    checksum: reader.u32(),
    chain: reader.u32(),
  };
  return header.chain === crc32c(bytes, chain, 0, 12) ? header : undefined;
}
