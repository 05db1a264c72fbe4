import { concatBytes } from '../../base/bytes/index.ts';
import { InvariantError } from '../../base/invariant/index.ts';
import type { Pace } from '../../base/ports/index.ts';
import type { Engine, WantedRange, Write } from './engine.ts';
import { pack, packedBytes, unpacked } from './packed.ts';
import {
  decodeMarker,
  encodeMarker,
  type FlushMarker,
  flushMarkerKey,
  flushPieceKey,
  recordWrite,
  type StateRecord,
} from './space.ts';

/** The maximum number of writes in one part. Each write may change another page, and writes to the log wait while these are written. */
const PART_WRITES = 256;
/**
 * The number of parts that an urgent flush commits at once. Each commit takes some turns of the event loop, in which a busy node applies
 * megabytes.
 */
const URGENT_PARTS = 16;
/**
 * Such parts are applied by several commits of this many, which are in flight together. A write may copy two pages, and LMDB keeps the
 * memory of its largest commit for ever.
 */
const APPLIED_PARTS_MAX = 4;
/**
 * The size of one stored piece, in bytes. Such a value fits into one page of LMDB (8 KiB). A longer one needs adjacent pages. After
 * large deletions, LMDB would search all free pages for them.
 */
const PIECE_BYTES = 8128;

/**
 * Flushes a large memtable in many small commits at a limited pace, so that processors and disk are free for other work. Like a
 * single commit, it takes effect completely or not at all (E1). A single commit would write tens of megabytes at once and delay all
 * writes to the log.
 *
 * The flush has four steps:
 *
 * 1. It stores all writes in the engine as pieces, which have no effect yet.
 * 2. It stores a commit marker.
 * 3. It applies the pieces part by part. Meanwhile, readers find the data in the memtable.
 * 4. The last commit has the new applied index, and deletes the pieces and the marker.
 *
 * If a start finds a commit marker, it reads the pieces into a memtable again, and the next flush continues with step 3.
 */
export class PartedFlush {
  readonly #engine: Engine;
  readonly #replica: number;
  readonly #partBytes: number;
  readonly #isUrgent: () => boolean;
  /** The number of pieces in the engine, of this flush or of one that failed. */
  #pieces: number;
  /** The size of each part that is staged, in bytes. */
  #sizes: number[] = [];
  #committed: StateRecord | undefined;

  constructor(engine: Engine, replica: number, partBytes: number, isUrgent = () => false) {
    this.#isUrgent = isUrgent;
    this.#engine = engine;
    this.#replica = replica;
    this.#partBytes = partBytes;
    this.#pieces = countStoredPieces(engine, replica);
  }

  /** Takes over a flush that a crash interrupted after its commit marker. The next `run` with its record continues. */
  resume({ record, parts }: FlushMarker): void {
    this.#committed = record;
    this.#sizes = parts.map((pieces) => pieces * PIECE_BYTES);
  }

  /**
   * Flushes `writes`, which must be in the order of their keys. Rejects with DiskError. If it is called again with the same record
   * and writes, it continues where it stopped.
   */
  async run(record: StateRecord, writes: Iterable<Write>, pace: Pace): Promise<void> {
    if (this.#committed !== record) await this.#stage(record, writes, pace);
    let first = 0;
    for (const sizes of this.#inCommits(this.#sizes, () => true)) {
      const commits: Promise<void>[] = [];
      for (let i = 0; i < sizes.length; i += APPLIED_PARTS_MAX) {
        const end = first + sumOf(sizes.slice(i, i + APPLIED_PARTS_MAX).map(pieceCount));
        commits.push(this.#engine.commitStored(pieceKeys(this.#replica, first, end)).durable);
        first = end;
      }
      await Promise.all(commits);
      await pace(sumOf(sizes));
    }
    const state = recordWrite(this.#replica, record);
    await this.#engine.commit([state, ...this.removal()]).durable;
    this.removed();
  }

  /**
   * Returns the writes that delete the pieces and the marker. Every commit that makes another state durable must include them, after
   * its own writes to the engine's records.
   */
  removal(): readonly Write[] {
    return this.#pieces > 0 ? withoutPieces(this.#replica, this.#pieces) : [];
  }

  /** Must be called when that commit is durable. */
  removed(): void {
    this.#pieces = 0;
    this.#committed = undefined;
  }

  /** Groups the parts by the commits that take them. `isEnough` decides unless the flush is urgent. */
  *#inCommits<T>(parts: Iterable<T>, isEnough: (some: readonly T[]) => boolean): Generator<T[]> {
    const some: T[] = [];
    for (const part of parts) {
      some.push(part);
      if (some.length === URGENT_PARTS || (!this.#isUrgent() && isEnough(some)))
        yield some.splice(0);
    }
    if (some.length > 0) yield some;
  }

  async #stage(record: StateRecord, writes: Iterable<Write>, pace: Pace): Promise<void> {
    const sizes: number[] = [];
    let first = 0;
    // Pieces fill their pages, so that their bytes count here and not their writes.
    const isEnough = (some: readonly Uint8Array[]) =>
      2 * sumOf(some.map(({ length }) => length)) > this.#partBytes;
    for (const parts of this.#inCommits(partsFrom(writes, this.#partBytes), isEnough)) {
      const values = parts.flatMap(splitIntoPieces);
      const end = first + values.length;
      const pieces = pieceKeys(this.#replica, first, end).map((key, i) => ({
        key,
        value: values[i],
      }));
      await this.#engine.commit(pieces).durable;
      const lengths = parts.map(({ length }) => length);
      sizes.push(...lengths);
      this.#pieces = Math.max(this.#pieces, end);
      await pace(sumOf(lengths));
      first = end;
    }
    const value = encodeMarker({ record, parts: sizes.map(pieceCount) });
    await this.#engine.commit([{ key: flushMarkerKey(this.#replica), value }]).durable;
    this.#sizes = sizes;
    this.#committed = record;
  }
}

function countStoredPieces(engine: Engine, replica: number): number {
  let pieces = 0;
  const from = flushPieceKey(replica, 0);
  const cursor = engine.range({ from, to: flushPieceKey(replica + 1, 0), keysOnly: true });
  while (cursor.next()) pieces++;
  cursor.close();
  return pieces;
}

/** The state that the replica will have when its interrupted flush is completed; undefined if no flush was interrupted. */
export function committedRecord(engine: Engine, replica: number): StateRecord | undefined {
  const stored = engine.get(flushMarkerKey(replica));
  return stored && decodeMarker(stored).record;
}

/** The pieces that `committedFlush` will read. Each part is a range of its own, so that several threads can fetch them. */
export function committedPieces(engine: Engine, replica: number): WantedRange[] {
  const stored = engine.get(flushMarkerKey(replica));
  let end = 0;
  return (stored ? decodeMarker(stored).parts : []).map((keys) => {
    const from = flushPieceKey(replica, end);
    end += keys;
    return { from, to: flushPieceKey(replica, end), keys, bytes: Number.POSITIVE_INFINITY };
  });
}

/** A committed flush that is not complete. */
export interface CommittedFlush {
  readonly marker: FlushMarker;
  /** The keys have the prefix of the space. */
  readonly writes: Iterable<Write>;
}

/** The flush that a crash interrupted. Its writes take precedence over the engine's content. */
export function committedFlush(engine: Engine, replica: number): CommittedFlush | undefined {
  const stored = engine.get(flushMarkerKey(replica));
  if (!stored) return undefined;
  const marker = decodeMarker(stored);
  return { marker, writes: storedWrites(engine, replica, marker) };
}

function* storedWrites(engine: Engine, replica: number, { parts }: FlushMarker): Iterable<Write> {
  let first = 0;
  for (const pieces of parts) {
    const end = first + pieces;
    const part = pieceKeys(replica, first, end).map((key) => {
      const piece = engine.get(key);
      if (!piece)
        throw new InvariantError(`replica ${replica}: a piece of a committed flush is missing`);
      return piece;
    });
    yield* unpacked(concatBytes(part));
    first = end;
  }
}

function pieceCount(bytes: number): number {
  return Math.ceil(bytes / PIECE_BYTES);
}

function splitIntoPieces(part: Uint8Array): Uint8Array[] {
  return Array.from({ length: pieceCount(part.length) }, (_, i) =>
    part.subarray(i * PIECE_BYTES, (i + 1) * PIECE_BYTES),
  );
}

function sumOf(numbers: readonly number[]): number {
  return numbers.reduce((sum, number) => sum + number, 0);
}

function pieceKeys(replica: number, first: number, end: number): Uint8Array[] {
  return Array.from({ length: end - first }, (_, i) => flushPieceKey(replica, first + i));
}

function withoutPieces(replica: number, pieces: number): Write[] {
  const keys = [...pieceKeys(replica, 0, pieces), flushMarkerKey(replica)];
  return keys.map((key) => ({ key, value: undefined }));
}

function* partsFrom(writes: Iterable<Write>, partBytes: number): Generator<Uint8Array> {
  let part = new Uint8Array(partBytes);
  let view = new DataView(part.buffer);
  let at = 0;
  let count = 0;
  for (const write of writes) {
    const length = packedBytes(write);
    if (at > 0 && (at + length > part.length || count === PART_WRITES)) {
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
