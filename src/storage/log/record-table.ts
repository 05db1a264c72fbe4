import type { RecordPlace } from './format.ts';

const WORDS = 7;
const ROWS_MIN = 4;
/** An array with space for at most this many rows does not shrink. */
const ROWS_KEPT = 256;

/**
 * The positions of the entries of one replica, in the order of their indexes. Each record is one row of 28 bytes, outside the
 * objects of the JavaScript heap.
 *
 * Rows do not overlap. There are no gaps between them either, except during recovery, when a CARRY record that fills a gap has yet
 * to be read.
 */
export class RecordTable {
  /** Each row has the number of entries, segment, offset, length, term, and both halves of the first index. */
  #words = new Uint32Array(ROWS_MIN * WORDS);
  #head = 0;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** The number of rows for which memory is allocated. */
  get capacity(): number {
    return this.#words.length / WORDS;
  }

  first(row: number): number {
    return this.#word(row, 5) * 2 ** 32 + this.#word(row, 6);
  }

  last(row: number): number {
    return this.first(row) + this.#word(row, 0) - 1;
  }

  segment(row: number): number {
    return this.#word(row, 1);
  }

  offset(row: number): number {
    return this.#word(row, 2);
  }

  /** The length of the record with its header, in bytes, even if some of its entries are not needed any more. */
  length(row: number): number {
    return this.#word(row, 3);
  }

  term(row: number): number {
    return this.#word(row, 4);
  }

  /** Returns the first row that ends at `index` or after it, or `size` if there is none. */
  locate(index: number): number {
    let low = 0;
    let high = this.#size;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.last(middle) < index) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  insert(row: number, first: number, count: number, term: number, place: RecordPlace): void {
    if (term > 0xffff_ffff) throw new RangeError(`term ${term}`);
    this.#reserve();
    const at = this.#head + row;
    const end = this.#head + this.#size;
    if (at < end) this.#words.copyWithin((at + 1) * WORDS, at * WORDS, end * WORDS);
    this.#size++;
    this.shrink(row, first, first + count - 1);
    const word = at * WORDS;
    this.#words[word + 1] = place.segment;
    this.#words[word + 2] = place.offset;
    this.#words[word + 3] = place.length;
    this.#words[word + 4] = term;
  }

  /** Records that only the entries from `first` to `last` of the row are still valid. */
  shrink(row: number, first: number, last: number): void {
    const word = (this.#head + row) * WORDS;
    this.#words[word] = last - first + 1;
    this.#words[word + 5] = Math.floor(first / 2 ** 32);
    this.#words[word + 6] = first >>> 0;
  }

  remove(row: number): void {
    if (row === 0) {
      this.#head++;
    } else {
      const at = this.#head + row;
      const end = this.#head + this.#size;
      this.#words.copyWithin(at * WORDS, (at + 1) * WORDS, end * WORDS);
    }
    this.#size--;
    if (this.#size === 0) this.#head = 0;
    // Otherwise, each replica that once had most of the log to itself would keep the memory for that many rows.
    if (this.capacity > ROWS_KEPT && 4 * this.#size <= this.capacity)
      this.#moveTo(new Uint32Array(this.#words.length / 2));
  }

  #word(row: number, word: number): number {
    return this.#words[(this.#head + row) * WORDS + word] as number;
  }

  /**
   * Frees space for another row at the end. If half of the space at the front is free, the rows move there. Otherwise, the array
   * grows.
   */
  #reserve(): void {
    const { capacity } = this;
    if (this.#head + this.#size < capacity) return;
    this.#moveTo(this.#head < capacity / 2 ? new Uint32Array(2 * this.#words.length) : this.#words);
  }

  /** Moves the rows to the front of `words`, which may be the present array. */
  #moveTo(words: Uint32Array<ArrayBuffer>): void {
    words.set(this.#words.subarray(this.#head * WORDS, (this.#head + this.#size) * WORDS));
    this.#words = words;
    this.#head = 0;
  }
}
