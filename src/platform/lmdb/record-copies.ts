import { allocateBytes } from '../../base/bytes/index.ts';
import { CHECKSUM_BYTES } from './options.ts';

/** A buffer that lmdb-js reuses, so that data must be copied out of it. Its `length` may be that of the value. */
type Reused = Uint8Array<ArrayBuffer> & {
  readonly isGlobal?: boolean;
  readonly maxLength?: number;
};

const NO_VALUE = new Uint8Array(0);

/**
 * Copies keys and values out of the buffers of lmdb-js. By default, lmdb-js allocates a Buffer for each, which takes longer than
 * the search in the tree.
 */
export class RecordCopies {
  /** The checksum of the value that was copied last, or -1 if it was too short to have one. */
  lastChecksum = -1;
  #reused: Reused | undefined;
  #view = NO_VALUE;

  /** The options for opening a database with lmdb-js. */
  readonly options = {
    encoder: {
      encode: (value: Uint8Array) => value,
      decode: (bytes: Reused, length: number) => this.value(bytes, length),
    },
    keyEncoder: {
      writeKey: (key: Uint8Array, target: Uint8Array, start: number) => {
        target.set(key, start);
        return start + key.length;
      },
      readKey: (source: Uint8Array, start: number, end: number) => {
        const key = allocateBytes(end - start);
        // Keys are short, so that a loop is faster than making a view for `set`.
        for (let i = start; i < end; i++) key[i - start] = source[i] as number;
        return key;
      },
    },
  };

  /** Returns the value without its checksum, which is put into `lastChecksum`. */
  value(bytes: Reused, length: number): Uint8Array {
    this.lastChecksum = this.checksumIn(bytes, length);
    if (this.lastChecksum < 0) return NO_VALUE;
    const end = length - CHECKSUM_BYTES;
    const value = allocateBytes(end);
    value.set(this.#plain(bytes).subarray(0, end));
    return value;
  }

  /** Returns the checksum that is stored behind a value, or -1 if there is none. */
  checksumIn(bytes: Reused, length: number): number {
    const view = this.#plain(bytes);
    const end = length - CHECKSUM_BYTES;
    if (end < 0) return -1;
    return (
      (((view[end] as number) << 24) |
        ((view[end + 1] as number) << 16) |
        ((view[end + 2] as number) << 8) |
        (view[end + 3] as number)) >>>
      0
    );
  }

  /** Returns a plain view of the buffer, since views of a Buffer are Buffers again, which take longer to make. */
  #plain(bytes: Reused): Uint8Array<ArrayBuffer> {
    if (bytes === this.#reused) return this.#view;
    const view = new Uint8Array(
      bytes.buffer,
      bytes.byteOffset,
      bytes.maxLength ?? bytes.byteLength,
    );
    if (bytes.isGlobal) {
      this.#reused = bytes;
      this.#view = view;
    }
    return view;
  }
}
