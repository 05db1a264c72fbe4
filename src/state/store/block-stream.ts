import { InvariantError } from '../../base/invariant/index.ts';
import type { Write } from '../../storage/engine/index.ts';

/**
 * The size of a block. Anything larger gets a block of its own. The limit is 2^16, because a position has 16 bits for it. With what the
 * engine adds, a block fills four pages, and to read one for a repeated request takes some 20 µs.
 */
export const BLOCK_BYTES = 32_000;
const ROOM_BYTES_MIN = 1024;
export const BLOCKS_MAX = 0x1_0000;

/**
 * Bytes that are appended piece by piece, and kept in blocks. A full block is written to the state and leaves memory; the last block is in
 * memory. The bounds of the blocks depend on the appended pieces alone.
 */
export class BlockStream {
  readonly #keyOf: (block: number) => Uint8Array;
  readonly #blockBytes: number;
  #closed = 0;
  #open = new Uint8Array(0);
  #openLength = 0;

  /** `blockBytes`: at most {@link BLOCK_BYTES}. */
  constructor(keyOf: (block: number) => Uint8Array, blockBytes: number) {
    this.#keyOf = keyOf;
    this.#blockBytes = blockBytes;
  }

  /** The number of full blocks. */
  get closed(): number {
    return this.#closed;
  }

  get openLength(): number {
    return this.#openLength;
  }

  /** The last block, as a view. */
  get open(): Uint8Array {
    return this.#open.subarray(0, this.#openLength);
  }

  /** Makes room for `length` bytes, and returns their position: the number of the block times 2^16, plus {@link openLength}. */
  reserve(length: number, writes: Write[]): number {
    const blockBytes = this.#blockBytes;
    if (this.#openLength > 0 && this.#openLength + length > blockBytes) {
      writes.push({ key: this.#keyOf(this.#closed), value: this.#open.slice(0, this.#openLength) });
      this.#closed += 1;
      this.#openLength = 0;
      if (this.#open.length > blockBytes) this.#open = new Uint8Array(0);
      if (this.#closed === BLOCKS_MAX) throw new InvariantError('a generation of retries is full');
    }
    const needed = this.#openLength + length;
    if (needed > this.#open.length) {
      let room = Math.max(ROOM_BYTES_MIN, this.#open.length);
      while (room < needed) room *= 2;
      const grown = new Uint8Array(needed > blockBytes ? needed : Math.min(room, blockBytes));
      grown.set(this.open);
      this.#open = grown;
    }
    return this.#closed * 0x1_0000 + this.#openLength;
  }

  /** The buffer of the last `reserve`: write into `buffer` from `openLength` on, then `advance`. */
  get buffer(): Uint8Array {
    return this.#open;
  }

  advance(length: number): void {
    this.#openLength += length;
  }

  /** Restores the state after a restart. The bytes are copied. */
  restore(closed: number, open: Uint8Array): void {
    this.#closed = closed;
    this.#open = open.slice();
    this.#openLength = open.length;
  }

  keyOf(block: number): Uint8Array {
    return this.#keyOf(block);
  }
}
