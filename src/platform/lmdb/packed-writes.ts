import { InvariantError } from '../../base/invariant/index.ts';
import {
  MAX_KEY_BYTES,
  PACKED_HEADER_BYTES,
  pack,
  packedBytes,
  type Write,
} from '../../storage/engine/index.ts';
import { performance, setImmediate } from '../timers/index.ts';
import { isAmongFragments } from './fragments.ts';
import { BUFFERS_MAX } from './options.ts';

/** The size of a buffer, in bytes. A longer write gets one of its own. */
const BUFFER_BYTES = 256 * 1024;
/** The clock is read after this many writes or bytes. */
const WRITES_BETWEEN_CHECKS = 32;
const BYTES_BETWEEN_CHECKS = 128 * 1024;
const SLICE_MS = 1;

/**
 * The buffers in which writes travel to the writer thread, and which come back empty. Their number limits the memory of a commit,
 * whatever its size is, and garbage collection never has to release them.
 */
export class WriteBuffers {
  readonly #free: ArrayBuffer[] = [];
  #made = 0;
  #whenFree: (() => void) | undefined;

  /** Returns a buffer. Waits while the thread has all of them. Only one caller may wait at a time. */
  async take(bytes: number): Promise<Uint8Array<ArrayBuffer>> {
    if (bytes > BUFFER_BYTES) return new Uint8Array(bytes);
    while (this.#free.length === 0 && this.#made === BUFFERS_MAX) {
      await new Promise<void>((resolve) => {
        this.#whenFree = resolve;
      });
    }
    const buffer = this.#free.pop();
    if (buffer) return new Uint8Array(buffer);
    this.#made++;
    return new Uint8Array(BUFFER_BYTES);
  }

  give(buffer: ArrayBuffer): void {
    if (buffer.byteLength !== BUFFER_BYTES) return;
    // Two commits would be packed into the same buffer.
    if (this.#free.length === this.#made) {
      throw new InvariantError(`a buffer comes back, and all ${this.#made} are free`);
    }
    this.#free.push(buffer);
    this.#whenFree?.();
    this.#whenFree = undefined;
  }
}

const NO_CHUNK = new Uint8Array(0);

/**
 * Packs writes one after the other and calls `handOver` with each full buffer. The last buffer has `isLast`, and there is at least
 * one. `handOver` owns the buffer from then on, even if it fails. The work is done in slices of about a millisecond. Throws
 * RangeError for a key of invalid length, and Error if the keys do not ascend.
 */
export async function packWrites(
  writes: Iterable<Write>,
  buffers: WriteBuffers,
  handOver: (chunk: Uint8Array<ArrayBuffer>, isLast: boolean) => Promise<void>,
): Promise<void> {
  let chunk = await buffers.take(0);
  let view = new DataView(chunk.buffer);
  let at = 0;
  // The position of the previous key. The caller may have overwritten the original bytes.
  let previousChunk = chunk;
  let previousAt = 0;
  let previousLength = -1;
  let count = 0;
  let looked = 0;
  let bytes = 0;
  let began = performance.now();
  try {
    for (const write of writes) {
      const { key } = write;
      const length = packedBytes(write);
      if (key.length === 0 || key.length > MAX_KEY_BYTES) {
        throw new RangeError(`a key has ${key.length} bytes; 1 to ${MAX_KEY_BYTES} are allowed`);
      }
      if (isAmongFragments(key)) throw new InvariantError('a key is reserved for fragments');
      if (previousLength >= 0 && !ascends(previousChunk, previousAt, previousLength, key)) {
        throw new InvariantError('writes of a commit must ascend by their keys');
      }
      if (at + length > chunk.length) {
        // The previous key is copied, since its buffer is handed over.
        previousChunk = chunk.slice(previousAt, previousAt + Math.max(0, previousLength));
        previousAt = 0;
        const full = chunk;
        chunk = NO_CHUNK;
        if (at > 0) await handOver(full.subarray(0, at), false);
        else buffers.give(full.buffer);
        chunk = await buffers.take(length);
        view = new DataView(chunk.buffer);
        at = 0;
      }
      pack(chunk, view, at, write);
      previousChunk = chunk;
      previousAt = at + PACKED_HEADER_BYTES;
      previousLength = key.length;
      at += length;
      bytes += length;
      if (++count - looked < WRITES_BETWEEN_CHECKS && bytes < BYTES_BETWEEN_CHECKS) continue;
      looked = count;
      bytes = 0;
      if (performance.now() - began < SLICE_MS) continue;
      await new Promise((resolve) => setImmediate(resolve));
      began = performance.now();
    }
  } catch (error) {
    buffers.give(chunk.buffer);
    throw error;
  }
  await handOver(chunk.subarray(0, at), true);
}

function ascends(chunk: Uint8Array, at: number, length: number, key: Uint8Array): boolean {
  const shared = Math.min(length, key.length);
  for (let i = 0; i < shared; i++) {
    const difference = (chunk[at + i] as number) - (key[i] as number);
    if (difference !== 0) return difference < 0;
  }
  return length < key.length;
}
