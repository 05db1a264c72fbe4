import {
  ByteReader,
  ByteWriter,
  compareBytes,
  crc32c,
  MalformedError,
} from '../../base/bytes/index.ts';
import type { Pair } from './cursor.ts';
import {
  CHUNK_BYTES_MAX,
  CHUNK_HEADER_BYTES,
  decodeChunkHeader,
  decodeHead,
  HEAD_BYTES,
  headLength,
  SnapshotDamagedError,
  type SnapshotHead,
} from './snapshot-format.ts';

/** Resolves with the next bytes of a snapshot, which the reader may keep, or with undefined at its end. */
export type SnapshotSource = () => Promise<Uint8Array | undefined>;

/** Reads a snapshot chunk by chunk, and checks everything that it returns. Rejects with {@link SnapshotDamagedError} or the source's errors. */
export class SnapshotReader {
  readonly #source: SnapshotSource;
  /** Bytes received from the source but not yet consumed. */
  #rest: Uint8Array = new Uint8Array(0);
  #position = 0;
  #chain = 0;
  #pairs = 0;
  #lastKey: Uint8Array | undefined;
  #isEnded = false;

  constructor(source: SnapshotSource) {
    this.#source = source;
  }

  /** Must be called first. */
  async head(): Promise<SnapshotHead> {
    const first = await this.#read(HEAD_BYTES);
    const length = headLength(first);
    if (length === undefined || length > CHUNK_BYTES_MAX)
      throw new SnapshotDamagedError(0, 'bad head');
    const rest = await this.#read(length - HEAD_BYTES);
    const decoded = decodeHead(new ByteWriter(length).raw(first).raw(rest).take());
    if (!decoded) throw new SnapshotDamagedError(0, 'bad head');
    this.#chain = decoded.chain;
    return decoded.head;
  }

  /** Returns the pairs of the next chunk, or undefined at the end. Their bytes are views of the chunk. */
  async next(): Promise<readonly Pair[] | undefined> {
    if (this.#isEnded) return undefined;
    const at = this.#position;
    const header = decodeChunkHeader(await this.#read(CHUNK_HEADER_BYTES), this.#chain);
    if (!header || header.length > CHUNK_BYTES_MAX)
      throw new SnapshotDamagedError(at, 'bad chunk header');
    const start = this.#position;
    const bytes = await this.#read(header.length);
    if (crc32c(bytes) !== header.checksum) throw new SnapshotDamagedError(start, 'bad chunk');
    this.#chain = header.chain;
    if (header.length > 0) return this.#decode(bytes, header.pairs, start);
    if (header.pairs !== this.#pairs) throw new SnapshotDamagedError(at, `${this.#pairs} pairs`);
    // The sender releases its view of the state only when it is read to the end.
    if (this.#rest.length > 0 || (await this.#source())?.length) {
      throw new SnapshotDamagedError(this.#position, 'it goes on after its end');
    }
    this.#isEnded = true;
    return undefined;
  }

  async #read(length: number): Promise<Uint8Array> {
    if (length <= this.#rest.length) return this.#take(length);
    const bytes = new Uint8Array(length);
    for (let filled = 0; filled < length; ) {
      if (this.#rest.length === 0) {
        const next = await this.#source();
        if (!next) throw new SnapshotDamagedError(this.#position, 'it ends early');
        this.#rest = next;
      }
      const taken = this.#take(length - filled);
      bytes.set(taken, filled);
      filled += taken.length;
    }
    return bytes;
  }

  #take(lengthMax: number): Uint8Array {
    const taken = this.#rest.subarray(0, lengthMax);
    this.#rest = this.#rest.subarray(taken.length);
    this.#position += taken.length;
    return taken;
  }

  #decode(bytes: Uint8Array, count: number, start: number): readonly Pair[] {
    const reader = new ByteReader(bytes);
    const pairs: Pair[] = [];
    try {
      for (let i = 0; i < count; i++) {
        const pair = { key: reader.bytes(), value: reader.bytes() };
        if (this.#lastKey && compareBytes(this.#lastKey, pair.key) >= 0) {
          throw new MalformedError('keys do not ascend');
        }
        this.#lastKey = pair.key;
        pairs.push(pair);
      }
      reader.end();
    } catch (error) {
      if (!(error instanceof MalformedError)) throw error;
      throw new SnapshotDamagedError(start + reader.position, error.message);
    }
    this.#pairs += count;
    return pairs;
  }
}
