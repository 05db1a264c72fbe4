import { compareBytes } from '../../base/bytes/index.ts';
import type { Disk, DiskFile } from '../../base/ports/index.ts';
import { Chunk, type LogRecord } from './chunk.ts';
import {
  ALIGNMENT,
  aligned,
  BATCH_HEADER_BYTES,
  type SegmentName,
  segmentFile,
  segmentSeed,
  spareMark,
} from './format.ts';

/** A batch whose checksums are all valid. */
export interface Batch {
  readonly offset: number;
  readonly sequence: number;
  readonly fileBytes: number;
  readonly records: readonly LogRecord[];
  /** The position of the next batch in the segment. */
  readonly next: number;
  /** The chunk from which the records can be read. The next call may replace it. */
  readonly chunk: Chunk;
}

/** A batch with valid headers and some damaged payloads. */
export interface DamagedBatch extends Batch {
  /** The damaged records. `records` has the others. */
  readonly damaged: readonly LogRecord[];
}

const CHUNK_BYTES = 2 * 1024 * 1024;
/** A spare segment is searched this far. If the disk has lost the write of a first batch of the usual size, the second one is found. */
const SPARE_SEARCH_BYTES = 3 * CHUNK_BYTES;

/** Reads a segment from the disk in chunks, so that a log is never in memory as a whole. */
export class SegmentReader {
  readonly path: string;
  readonly size: number;
  readonly #file: DiskFile;
  readonly #generation: number;
  readonly #seed: number;
  readonly #isSpare: boolean;
  /** Each chunk overwrites the one before. New memory for each would cost page faults and full garbage collections. */
  #buffer = new Uint8Array(0);
  #chunk: Chunk;

  private constructor(
    path: string,
    file: DiskFile,
    size: number,
    name: SegmentName,
    isSpare: boolean,
  ) {
    this.#isSpare = isSpare;
    this.path = path;
    this.size = size;
    this.#file = file;
    this.#generation = name.generation;
    this.#seed = segmentSeed(name);
    this.#chunk = new Chunk(new Uint8Array(0), 0, this.#seed);
  }

  static async open(disk: Disk, directory: string, name: SegmentName): Promise<SegmentReader> {
    const path = `${directory}/${segmentFile(name)}`;
    const file = await disk.open(path);
    const isSpare = compareBytes(await file.read(0, ALIGNMENT), spareMark(name)) === 0;
    return new SegmentReader(path, file, await file.size(), name, isSpare);
  }

  close(): Promise<void> {
    return this.#file.close();
  }

  /** Returns the batch at `offset`, or undefined if there is no intact one. */
  async batch(offset: number): Promise<Batch | undefined> {
    const found = await this.damagedBatch(offset);
    return found?.damaged.length === 0 ? found : undefined;
  }

  /** Returns a damaged batch, or undefined if one of its headers is invalid, so that its content is unknown. */
  async damagedBatch(offset: number): Promise<DamagedBatch | undefined> {
    await this.#cover(offset, offset + BATCH_HEADER_BYTES);
    const header = this.#chunk.batchHeader(offset, this.#generation);
    if (!header || header.end > this.size) return undefined;
    await this.#cover(offset, header.end);
    const chunk = this.#chunk;
    const all = chunk.records(header);
    if (!all) return undefined;
    const damaged = all.filter((record) => !chunk.payloadHolds(record));
    const records = damaged.length === 0 ? all : all.filter((record) => !damaged.includes(record));
    const { sequence, fileBytes, next } = header;
    return { offset, sequence, fileBytes, records, next, chunk, damaged };
  }

  /** Whether a batch of this segment was started at `offset`, complete or not. Old data of the file has another generation. */
  async isBegun(offset: number): Promise<boolean> {
    await this.#cover(offset, offset + BATCH_HEADER_BYTES);
    return this.#chunk.isBegun(offset, this.#generation);
  }

  /** Returns the first intact batch at or after `offset`. */
  async find(offset: number): Promise<Batch | undefined> {
    const end = this.#isSpare && offset === 0 ? Math.min(this.size, SPARE_SEARCH_BYTES) : this.size;
    for (let at = aligned(offset); at + BATCH_HEADER_BYTES <= end; at += ALIGNMENT) {
      if (!this.#chunk.covers(at, at + BATCH_HEADER_BYTES)) {
        await this.#cover(at, at + BATCH_HEADER_BYTES);
      }
      if (!this.#chunk.hasMagic(at)) continue;
      const batch = await this.batch(at);
      if (batch) return batch;
    }
    return undefined;
  }

  async #cover(from: number, to: number): Promise<void> {
    if (this.#chunk.covers(from, Math.min(to, this.size))) return;
    const length = Math.max(to - from, Math.min(CHUNK_BYTES, this.size));
    if (this.#buffer.length < length) this.#buffer = new Uint8Array(length);
    const bytes = await this.#file.read(from, length, this.#buffer.subarray(0, length));
    this.#chunk = new Chunk(bytes, from, this.#seed);
  }
}
