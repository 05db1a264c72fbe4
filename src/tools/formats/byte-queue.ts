import { concatBytes } from '../../base/bytes/index.ts';
import type { Bytes } from './rows.ts';

/** Reads bytes from a source in sizes that are independent of its chunks. */
export class ByteQueue {
  readonly #source: AsyncIterator<Uint8Array>;
  #held: Uint8Array = new Uint8Array();

  constructor(bytes: Bytes) {
    this.#source = bytes[Symbol.asyncIterator]();
  }

  /** The next bytes, which stay in the queue. There are fewer only at the end. */
  async peek(count: number): Promise<Uint8Array> {
    const parts = this.#held.length > 0 ? [this.#held] : [];
    for (let length = this.#held.length; length < count; ) {
      const next = await this.#source.next();
      if (next.done) break;
      parts.push(next.value);
      length += next.value.length;
    }
    this.#held = parts.length > 1 ? concatBytes(parts) : (parts[0] ?? this.#held);
    return this.#held.subarray(0, count);
  }

  async #take(count: number): Promise<Uint8Array> {
    const taken = await this.peek(count);
    this.#held = this.#held.subarray(taken.length);
    return taken;
  }

  /** All that is left, in chunks of at most this size. */
  async *rest(bytesMax = 65_536): AsyncGenerator<Uint8Array> {
    while ((await this.peek(1)).length > 0) {
      yield await this.#take(Math.min(this.#held.length, bytesMax));
    }
  }

  async close(): Promise<void> {
    await this.#source.return?.();
  }
}
