import { InvariantError } from '../../base/invariant/index.ts';

/** A chunk has at most 1 MiB, so that an address has 12 bits for the chunk and 20 bits for the offset. */
const OFFSET_BITS = 20;
const CHUNK_BYTES_MAX = 1 << OFFSET_BITS;
const OFFSET_MASK = CHUNK_BYTES_MAX - 1;
const CHUNKS_MAX = 1 << (32 - OFFSET_BITS);
const CHUNK_BYTES_MIN = 4096;

/** The number of free chunks that are kept. It is about what the memtables release that are flushed at the same time. */
const POOLED_MAX = 32;

/**
 * Keeps free chunks for the next arena. If megabytes of memory were allocated and released all the time, garbage collection would
 * scan the whole heap repeatedly.
 */
export class ChunkPool {
  readonly #chunks: Uint8Array<ArrayBuffer>[] = [];

  take(): Uint8Array<ArrayBuffer> {
    return this.#chunks.pop() ?? new Uint8Array(CHUNK_BYTES_MAX);
  }

  clear(): void {
    this.#chunks.length = 0;
  }

  give(chunk: Uint8Array<ArrayBuffer>): void {
    if (chunk.length === CHUNK_BYTES_MAX && this.#chunks.length < POOLED_MAX) {
      this.#chunks.push(chunk);
    }
  }
}

/**
 * Bytes outside the JavaScript heap, so that garbage collection need not scan them. Memory is released only all together, by
 * `release`. An address is an unsigned 32-bit number. An allocation of more than 1 MiB gets a chunk of its own.
 */
export class Arena {
  readonly #pool: ChunkPool | undefined;
  #chunks: Uint8Array<ArrayBuffer>[] = [];
  #chunk = new Uint8Array(0);
  #position = 0;
  #bytes = 0;

  constructor(pool: ChunkPool | undefined) {
    this.#pool = pool;
  }

  /** Releases all memory. Nothing in it may be used any more. */
  release(): void {
    for (const chunk of this.#chunks) this.#pool?.give(chunk);
    this.#chunks = [];
    this.#chunk = new Uint8Array(0);
    this.#position = 0;
    this.#bytes = 0;
  }

  allocate(length: number): number {
    if (length === 0) return 0;
    if (this.#position + length > this.#chunk.length) {
      if (this.#chunks.length === CHUNKS_MAX) throw new InvariantError('the arena is full');
      const usual = Math.min(CHUNK_BYTES_MAX, Math.max(CHUNK_BYTES_MIN, this.#bytes));
      const pool = usual === CHUNK_BYTES_MAX && length <= usual ? this.#pool : undefined;
      this.#chunk = pool?.take() ?? new Uint8Array(Math.max(length, usual));
      this.#chunks.push(this.#chunk);
      this.#bytes += this.#chunk.length;
      this.#position = 0;
    }
    const address = (this.#chunks.length - 1) * CHUNK_BYTES_MAX + this.#position;
    this.#position += length;
    return address;
  }

  set(address: number, bytes: Uint8Array): void {
    if (bytes.length > 0) this.chunk(address).set(bytes, address & OFFSET_MASK);
  }

  copyTo(address: number, length: number, target: Uint8Array, position: number): void {
    const chunk = this.chunk(address);
    const at = address & OFFSET_MASK;
    // Keys are short, so that a loop is faster than making a view for `set`.
    for (let i = 0; i < length; i++) target[position + i] = chunk[at + i] as number;
  }

  view(address: number, length: number): Uint8Array {
    if (length === 0) return new Uint8Array(0);
    const at = address & OFFSET_MASK;
    return this.chunk(address).subarray(at, at + length);
  }

  /**
   * Compares stored bytes with a key, in the order of `compareBytes`. The first `known` bytes must be equal. Unless the result is 0, its
   * magnitude is one more than the length of their common prefix.
   */
  compare(address: number, length: number, key: Uint8Array, known = 0): number {
    const chunk = this.chunk(address);
    const at = address & OFFSET_MASK;
    const shared = length < key.length ? length : key.length;
    let i = known;
    while (i < shared && chunk[at + i] === key[i]) i++;
    const difference =
      i < shared ? (chunk[at + i] as number) - (key[i] as number) : length - key.length;
    return difference === 0 ? 0 : difference < 0 ? -1 - i : 1 + i;
  }

  chunk(address: number): Uint8Array {
    // An empty allocation may have no chunk.
    return this.#chunks[address >>> OFFSET_BITS] ?? this.#chunk;
  }
}

/** The position of an address in its chunk. */
export function offsetOf(address: number): number {
  return address & OFFSET_MASK;
}

/** Returns a copy of twice the length, for tables that grow. */
export function doubled(words: Uint32Array<ArrayBuffer>): Uint32Array<ArrayBuffer> {
  const grown = new Uint32Array(2 * words.length);
  grown.set(words);
  return grown;
}
