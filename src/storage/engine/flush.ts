import { concatBytes } from '../../base/bytes/index.ts';
import { InvariantError } from '../../base/invariant/index.ts';
import type { Pace } from '../../base/ports/index.ts';
import type { Engine, WantedRange, Write } from './engine.ts';
import {
  partsFrom,
  pieceCount,
  pieceKeys,
  type Size,
  type Slice,
  slicesOf,
  splitIntoPieces,
  storedWrites,
  sumOf,
  totalOf,
  USUAL_WRITES,
} from './flush-pieces.ts';
import { unpacked } from './packed.ts';
import { type DiskSpeed, slowCommitSize } from './slow-disk.ts';
import {
  decodeMarker,
  encodeMarker,
  type FlushMarker,
  flushMarkerKey,
  flushPieceKey,
  recordWrite,
  type StateRecord,
} from './space.ts';

// A flush must take effect completely or not at all (E1). After a crash, the log's commands are evaluated again, and an increment or a
// condition would go wrong on a state that already has a part of their results. A single commit would be atomic, but it would write
// tens of megabytes at once, and delay all writes to the log on the same disk. Many small commits are gentle, but a crash may come
// between them.
//
// A large flush gets both properties by writing its data twice, as a journaling file system does:
//
// 1. It stores all writes in the engine as pieces, which have no effect yet.
// 2. It stores a commit marker. This one small commit decides that the flush takes effect.
// 3. It applies the writes, some slices at a time. Meanwhile, readers find the data in the memtable.
// 4. The last commit has the new applied index, and deletes the pieces and the marker.
//
// After a crash before step 2, the state is untouched and the log replays the entries. If a start finds a marker, it reads the pieces
// into a memtable again, and the next flush repeats step 3 from its beginning. That is harmless, because the pieces have final values
// and not commands. The extra write is the cheaper of the two: pieces fill whole pages, whereas step 3 may copy a page for each item.

/**
 * An urgent flush writes as much as this many usual commits at once. Each commit takes some turns of the event loop, in which a busy node
 * applies megabytes.
 */
const URGENT_SIZE = 16;
/**
 * It is applied by several commits of this size, which are in flight together. A write may copy two pages, and LMDB keeps the
 * memory of its largest commit for ever.
 */
const APPLIED_SIZE_MAX = 4;
const FETCHED_RANGES_MAX = 256;

type Host = { readonly engine: Engine; readonly budget: { readonly speed: DiskSpeed } };

/**
 * Flushes a large memtable atomically in many small commits at a limited pace, so that processors and disk are free for other work. On
 * a slow disk, the commits are smaller still, and grow as the flush falls behind (slow-disk.ts).
 */
export class PartedFlush {
  readonly #engine: Engine;
  readonly #replica: number;
  readonly #partBytes: number;
  readonly #speed: DiskSpeed;
  readonly #urgency: () => number;
  /** The number of pieces in the engine, of this flush or of one that failed. */
  #pieces: number;
  /** The slices of the parts that are staged. */
  #slices: Slice[] = [];
  #committed: StateRecord | undefined;

  /** `urgency` is from 0 to 1. Only a slow disk knows the degrees between. */
  constructor({ engine, budget }: Host, replica: number, partBytes: number, urgency: () => number) {
    this.#engine = engine;
    this.#replica = replica;
    this.#partBytes = partBytes;
    this.#speed = budget.speed;
    this.#urgency = urgency;
    this.#pieces = countStoredPieces(engine, replica);
  }

  /** Whether a memtable is small enough for a single commit. That may have twice the usual writes, since parts cost three more commits. */
  isSmall({ size, bytes }: { readonly size: number; readonly bytes: number }): boolean {
    const sizeMax = 2 * USUAL_WRITES * this.#size;
    return bytes <= this.#partBytes && (!this.#speed.isSlow || size <= sizeMax);
  }

  /**
   * Takes over a flush that a crash interrupted after its commit marker, and yields its writes, whose keys have the prefix of the space.
   * The next `run` with its record continues.
   */
  *resume({ record, parts }: FlushMarker): Iterable<Write> {
    let first = 0;
    for (const count of parts) {
      const keys = pieceKeys(this.#replica, first, first + count);
      const pieces = keys.flatMap((key) => this.#engine.get(key) ?? []);
      if (pieces.length < count)
        throw new InvariantError(`replica ${this.#replica}: a committed flush lacks a piece`);
      const part = concatBytes(pieces);
      this.#slices.push(...slicesOf(part, first));
      yield* unpacked(part);
      first += count;
    }
    this.#committed = record;
  }

  /**
   * Flushes `writes`, which must be in the order of their keys. Rejects with DiskError. If it is called again with the same record
   * and writes, it continues where it stopped.
   */
  async run(record: StateRecord, writes: Iterable<Write>, pace: Pace): Promise<void> {
    if (this.#committed !== record) await this.#stage(record, writes, pace);
    const apply = async (slices: readonly Slice[]) => {
      const { keys, span } = storedWrites(this.#replica, slices);
      await this.#engine.commitStored(keys, span).durable;
      const total = totalOf(slices);
      this.#speed.count(total.writes, total.bytes, this.#engine.syncMs);
    };
    for (const slices of this.#inCommits(this.#slices, () => this.#size)) {
      await Promise.all(this.#inCommits(slices, () => APPLIED_SIZE_MAX).map(apply));
      await pace(totalOf(slices).bytes);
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

  /** How much is written between two pauses, as a multiple of a usual commit. */
  get #size(): number {
    const urgency = this.#urgency();
    if (urgency === 1) return URGENT_SIZE;
    return this.#speed.isSlow ? slowCommitSize(urgency, APPLIED_SIZE_MAX) : 1;
  }

  /**
   * Groups parts or slices so that each group comes as near to the size as it can. A size below 1 reduces the writes, but not the bytes. More
   * than half the bytes of a part count as a full one, so that an urgent commit has as many of the largest items as it has parts.
   */
  *#inCommits<T extends Size>(parts: Iterable<T>, size: () => number): Generator<T[]> {
    const share = ({ bytes }: Size) => (2 * bytes > this.#partBytes ? 1 : bytes / this.#partBytes);
    const some: T[] = [];
    for (const part of parts) {
      some.push(part);
      const hasWrites = totalOf(some).writes + part.writes / 2 >= USUAL_WRITES * size();
      const hasBytes = sumOf(some.map(share)) + share(part) / 2 >= Math.max(1, size());
      if (hasWrites || hasBytes) yield some.splice(0);
    }
    if (some.length > 0) yield some;
  }

  async #stage(record: StateRecord, writes: Iterable<Write>, pace: Pace): Promise<void> {
    const slices: Slice[] = [];
    const counts: number[] = [];
    let first = 0;
    // Pieces fill their pages, so that a part changes only as many pages as it has pieces.
    const packed = partsFrom(writes, this.#partBytes).map((content) => {
      return { content, writes: pieceCount(content.length), bytes: content.length };
    });
    for (const parts of this.#inCommits(packed, () => this.#size)) {
      const values: Uint8Array[] = [];
      for (const { content, writes } of parts) {
        slices.push(...slicesOf(content, first + values.length));
        counts.push(writes);
        values.push(...splitIntoPieces(content));
      }
      const end = first + values.length;
      const pieces = pieceKeys(this.#replica, first, end).map((key, i) => ({
        key,
        value: values[i],
      }));
      await this.#engine.commit(pieces).durable;
      this.#pieces = Math.max(this.#pieces, end);
      await pace(totalOf(parts).bytes);
      first = end;
    }
    const value = encodeMarker({ record, parts: counts });
    await this.#engine.commit([{ key: flushMarkerKey(this.#replica), value }]).durable;
    this.#speed.count(1, 0, this.#engine.syncMs);
    this.#slices = slices;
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

/** The marker of the flush that a crash interrupted, if there is one. Its writes take precedence over the engine's content. */
export function committedMarker(engine: Engine, replica: number): FlushMarker | undefined {
  const stored = engine.get(flushMarkerKey(replica));
  return stored && decodeMarker(stored);
}

/** The pieces that `PartedFlush.resume` will read, in many ranges, so that several threads can fetch them. */
export function committedPieces(engine: Engine, replica: number): WantedRange[] {
  const pieces = sumOf(committedMarker(engine, replica)?.parts ?? []);
  const keys = Math.max(1, Math.ceil(pieces / FETCHED_RANGES_MAX));
  return Array.from({ length: Math.ceil(pieces / keys) }, (_, i) => {
    const [from, to] = [flushPieceKey(replica, i * keys), flushPieceKey(replica, (i + 1) * keys)];
    return { from, to, keys, bytes: Number.POSITIVE_INFINITY };
  });
}

function withoutPieces(replica: number, pieces: number): Write[] {
  const keys = [...pieceKeys(replica, 0, pieces), flushMarkerKey(replica)];
  return keys.map((key) => ({ key, value: undefined }));
}
