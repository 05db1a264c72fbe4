import type { Index } from './types.ts';

interface Append {
  readonly lastIndex: Index;
  readonly bytes: number;
  next: Append | undefined;
}

/**
 * The appends in flight to one follower: the last index and the size of each, oldest first. The window is limited in bytes and
 * not in messages, so that the same amount of data is in flight whether entries are small or large (R4, R5).
 */
export class Inflights {
  readonly #bytesMax: number;
  #oldest: Append | undefined;
  #newest: Append | undefined;
  #count = 0;
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get count(): number {
    return this.#count;
  }

  /** Whether the window is full. The last append may exceed the limit, so that an entry of any size can be sent. */
  get full(): boolean {
    return this.#bytes >= this.#bytesMax;
  }

  add(lastIndex: Index, bytes: number): void {
    const append = { lastIndex, bytes, next: undefined };
    if (this.#newest) this.#newest.next = append;
    else this.#oldest = append;
    this.#newest = append;
    this.#count++;
    this.#bytes += bytes;
  }

  /** Forgets all appends that end at or before `index`, since the follower has them. */
  freeTo(index: Index): void {
    for (let append = this.#oldest; append && append.lastIndex <= index; append = this.#oldest) {
      this.#oldest = append.next;
      append.next = undefined;
      this.#bytes -= append.bytes;
      if (--this.#count === 0) this.#newest = undefined;
    }
  }

  clear(): void {
    this.freeTo(Number.POSITIVE_INFINITY);
  }
}
