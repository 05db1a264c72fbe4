import type { Span, Write } from './engine.ts';
import { pack, packedBytes, packedEnds } from './packed.ts';
import { flushPieceKey } from './space.ts';

/** The number of writes in a usual commit. Each write may change another page, and writes to the log wait while these are written. */
export const USUAL_WRITES = 256;
/** The maximum number of writes in a slice, and so in the smallest commit. A volume of 3,000 requests a second takes 14 ms for it. */
export const SLICE_WRITES = 32;
/**
 * The size of one stored piece, in bytes. Such a value fits into one page of LMDB (8 KiB). A longer one needs adjacent pages. After
 * large deletions, LMDB would search all free pages for them. It is part of the stored format, since a resumed flush finds its slices by it.
 */
const PIECE_BYTES = 8128;

export interface Size {
  readonly writes: number;
  readonly bytes: number;
}

/** Some adjacent writes of a part. A commit applies whole slices. */
export interface Slice extends Size {
  /** Where it begins, as if all pieces before it were full. */
  readonly at: number;
}

/** Packs the writes of a flush into parts of a usual commit. Each part is stored in pieces of its own. */
export function* partsFrom(writes: Iterable<Write>, partBytes: number): Generator<Uint8Array> {
  let part = new Uint8Array(partBytes);
  let view = new DataView(part.buffer);
  let at = 0;
  let count = 0;
  for (const write of writes) {
    const length = packedBytes(write);
    if (at > 0 && (at + length > part.length || count === USUAL_WRITES)) {
      yield part.slice(0, at);
      at = 0;
      count = 0;
    }
    if (length > part.length) {
      part = new Uint8Array(length);
      view = new DataView(part.buffer);
    }
    pack(part, view, at, write);
    at += length;
    count++;
  }
  if (at > 0) yield part.slice(0, at);
}

/** Divides a part into slices with equal numbers of writes. */
export function slicesOf(part: Uint8Array, firstPiece: number): Slice[] {
  const ends = packedEnds(part);
  const length = Math.ceil(ends.length / SLICE_WRITES);
  return Array.from({ length }, (_, i) => {
    const first = Math.floor((i * ends.length) / length);
    const end = Math.floor(((i + 1) * ends.length) / length);
    const [from, to] = [ends[first - 1] ?? 0, ends[end - 1] ?? 0];
    return { writes: end - first, bytes: to - from, at: firstPiece * PIECE_BYTES + from };
  });
}

/** Where the writes of these adjacent slices are stored. */
export function storedWrites(
  replica: number,
  slices: readonly Slice[],
): { keys: Uint8Array[]; span: Span } {
  const [at, last] = [slices[0]?.at ?? 0, slices.at(-1)];
  const end = last ? pieceCount(last.at + last.bytes) : 0;
  const from = at % PIECE_BYTES;
  const keys = pieceKeys(replica, Math.floor(at / PIECE_BYTES), end);
  return { keys, span: { from, to: from + totalOf(slices).bytes } };
}

export function totalOf(sizes: readonly Size[]): Size {
  const writes = sumOf(sizes.map((size) => size.writes));
  return { writes, bytes: sumOf(sizes.map((size) => size.bytes)) };
}

export function sumOf(numbers: readonly number[]): number {
  return numbers.reduce((sum, number) => sum + number, 0);
}

export function pieceCount(bytes: number): number {
  return Math.ceil(bytes / PIECE_BYTES);
}

export function splitIntoPieces(part: Uint8Array): Uint8Array[] {
  return Array.from({ length: pieceCount(part.length) }, (_, i) =>
    part.subarray(i * PIECE_BYTES, (i + 1) * PIECE_BYTES),
  );
}

export function pieceKeys(replica: number, first: number, end: number): Uint8Array[] {
  return Array.from({ length: end - first }, (_, i) => flushPieceKey(replica, first + i));
}
