import { crc32c } from './crc32c.ts';

/** Up to this length, a loop is faster than a view and a call. */
const LOOP_BYTES_MAX = 24;

/**
 * Verifies the CRC-32C of many short messages with one call, since a native call costs several times as much as the checksum of a few
 * hundred bytes.
 *
 * The messages are copied behind each other. A CRC is linear, so XORing a word into the first four bytes of a message changes the state in
 * which it begins: from the checksum that the previous message should have, to its own seed. The whole then has the checksum of the last
 * message. A single wrong checksum always changes that, and several cancel each other once in 2^32 cases.
 */
export class Crc32cBatch {
  readonly #bytes: Uint8Array;
  readonly #words: DataView;
  /** The message that is being appended. */
  #start = 0;
  #end = 0;
  #expected = 0;

  constructor(capacity: number) {
    this.#bytes = new Uint8Array(capacity);
    this.#words = new DataView(this.#bytes.buffer);
  }

  /** The number of bytes that may be appended before the next `verify`. */
  get room(): number {
    return this.#bytes.length - this.#end;
  }

  append(bytes: Uint8Array, start = 0, end = bytes.length): void {
    const target = this.#bytes;
    const length = end - start;
    if (length > LOOP_BYTES_MAX)
      target.set(length === bytes.length ? bytes : bytes.subarray(start, end), this.#end);
    else for (let i = start, to = this.#end; i < end; i++, to++) target[to] = bytes[i] as number;
    this.#end += length;
  }

  /** Ends a message of at least four bytes, for which `crc32c(message, seed)` should be `checksum`. */
  endMessage(seed: number, checksum: number): void {
    const first = this.#words.getInt32(this.#start, true);
    this.#words.setInt32(this.#start, first ^ this.#expected ^ seed, true);
    this.#expected = checksum | 0;
    this.#start = this.#end;
  }

  /** Returns whether all messages are intact, and empties the batch. */
  verify(): boolean {
    const isIntact = (crc32c(this.#bytes, 0, 0, this.#end) | 0) === this.#expected;
    this.#start = 0;
    this.#end = 0;
    this.#expected = 0;
    return isIntact;
  }
}
