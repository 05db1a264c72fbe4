import { murmur3In } from '../../base/bytes/index.ts';
import type { LentRecord } from '../../storage/engine/index.ts';
import { decodeStub, type Stub } from './fragments.ts';
import { CHECKSUM_BYTES } from './options.ts';

/** Views of a buffer that lmdb-js reuses. They are kept, since making one takes as long as reading a record. */
class Views {
  /** A plain array. The `length` of the original may be that of a value, and its views are Buffers, which take longer to make. */
  bytes: Uint8Array = new Uint8Array(0);
  words: DataView = new DataView(this.bytes.buffer);
  #original: Uint8Array | undefined;

  turnTo(original: Uint8Array): void {
    if (original === this.#original) return;
    const { buffer, byteOffset, byteLength } = original;
    this.#original = original;
    this.bytes = new Uint8Array(buffer, byteOffset, byteLength);
    this.words = new DataView(buffer, byteOffset, byteLength);
  }
}

/**
 * Notes where lmdb-js has put the record that was read last, and checks it there (checksum.ts). By default, lmdb-js allocates a Buffer
 * for each key and value, which takes longer than the search in the tree.
 */
export class RecordDecoder {
  readonly #keys = new Views();
  readonly #values = new Views();
  readonly #checksum = Buffer.alloc(CHECKSUM_BYTES);
  #keyStart = 0;
  #keyEnd = 0;
  /** The length of the value. It is negative if the record is too short to have a checksum. */
  #length = 0;

  /** The options for opening a database with lmdb-js. Its ranges then return neither keys nor values. */
  readonly options = {
    encoder: {
      encode: (value: Uint8Array) => value,
      decode: (bytes: Uint8Array, length: number) => this.noteValue(bytes, length),
    },
    keyEncoder: {
      writeKey: (key: Uint8Array, target: Uint8Array, start: number) => {
        target.set(key, start);
        return start + key.length;
      },
      readKey: (source: Uint8Array, start: number, end: number) => {
        this.#keys.turnTo(source);
        this.#keyStart = start;
        this.#keyEnd = end;
      },
    },
  };

  /** The checksum that is stored behind the value, or -1 if there is none. */
  get storedChecksum(): number {
    return this.#length < 0 ? -1 : this.#values.words.getUint32(this.#length);
  }

  get keyChecksum(): number {
    return murmur3In(0, this.#keys.words, this.#keyStart, this.#keyEnd);
  }

  /** `length` includes the checksum. */
  noteValue(bytes: Uint8Array, length: number): void {
    this.#values.turnTo(bytes);
    this.#length = length - CHECKSUM_BYTES;
  }

  /** Decodes the record that was read last, if it is a stub. */
  stubOf(key: Uint8Array): Stub | undefined {
    return decodeStub(key, this.#values.bytes, this.#length + CHECKSUM_BYTES);
  }

  /** Makes this the stored checksum, as if its record had been read last. */
  noteChecksum(sum: number): void {
    this.noteValue(this.#checksum, this.#checksum.writeUInt32BE(sum));
  }

  lendKey(record: LentRecord): void {
    record.setKey(this.#keys.bytes, this.#keyStart, this.#keyEnd);
    record.setValue(this.#values.bytes, 0, 0);
  }

  /** Returns whether the value is intact and belongs to the key that has this checksum. */
  lendValue(record: LentRecord, keyChecksum: number): boolean {
    const { bytes, words } = this.#values;
    const length = this.#length;
    record.setValue(bytes, 0, Math.max(0, length));
    return length >= 0 && murmur3In(keyChecksum, words, 0, length) === words.getInt32(length);
  }
}
