/** The number of entries in a block. A full block is split into two. */
const BLOCK = 256;
/** Each slot in a block has three words: the first four bytes of the key, the next four, and the entry. */
const WORDS = 3;
const LOW = 1;
const ENTRY = 2;

/** The position before the first entry and after the last one. */
export const NOWHERE = -1;

/** Compares the key of an entry with a key, like `Arena.compare`. */
type Compare = (entry: number, key: Uint8Array, known: number) => number;

/**
 * The entries of a memtable in the order of their keys. They are in a list of sorted blocks, which is a B+ tree of two levels. A
 * search compares the first eight bytes of the keys, which are next to each other in memory. It compares whole keys only if these
 * are equal, so that most accesses hit the processor's cache.
 *
 * A position is valid until the next insert, which changes `version`.
 */
export class KeyOrder {
  readonly #compare: Compare;
  readonly #blocks: { readonly words: Uint32Array; count: number }[] = [];
  /** A copy of the two prefix words of each block's first key, so that finding a block does not touch the blocks. */
  readonly #firsts: number[] = [];
  #version = 0;

  constructor(compare: Compare) {
    this.#compare = compare;
  }

  /** Changes with every insert. */
  get version(): number {
    return this.#version;
  }

  /** Inserts a key, which must not exist yet. */
  insert(key: Uint8Array, entry: number): void {
    this.#version++;
    const high = prefix(key, 0);
    const low = prefix(key, 4);
    if (this.#blocks.length === 0) {
      this.#blocks.push({ words: new Uint32Array(WORDS * BLOCK), count: 0 });
      this.#firsts.push(0, 0);
    }
    let index = this.#blockOf(key, high, low);
    let block = this.#blocks[index] as { words: Uint32Array; count: number };
    if (block.count === BLOCK) {
      this.#split(index);
      index = this.#blockOf(key, high, low);
      block = this.#blocks[index] as { words: Uint32Array; count: number };
    }
    const { words, count } = block;
    const at = WORDS * this.#search(words, count, key, high, low);
    words.copyWithin(at + WORDS, at, WORDS * count);
    words[at] = high;
    words[LOW + at] = low;
    words[ENTRY + at] = entry;
    block.count++;
  }

  /** Returns the position of the first key that is not below `key`. */
  seek(key: Uint8Array): number {
    const high = prefix(key, 0);
    const low = prefix(key, 4);
    const index = this.#blockOf(key, high, low);
    const block = this.#blocks[index];
    if (!block) return NOWHERE;
    const at = this.#search(block.words, block.count, key, high, low);
    if (at < block.count) return index * BLOCK + at;
    return index + 1 < this.#blocks.length ? (index + 1) * BLOCK : NOWHERE;
  }

  first(): number {
    return this.#blocks.length > 0 ? 0 : NOWHERE;
  }

  last(): number {
    const index = this.#blocks.length - 1;
    return index < 0 ? NOWHERE : index * BLOCK + (this.#blocks[index]?.count as number) - 1;
  }

  next(position: number): number {
    const index = Math.floor(position / BLOCK);
    if ((position % BLOCK) + 1 < (this.#blocks[index]?.count as number)) return position + 1;
    return index + 1 < this.#blocks.length ? (index + 1) * BLOCK : NOWHERE;
  }

  /** Returns the position before this one. For NOWHERE, it is that of the last entry. */
  previous(position: number): number {
    if (position === NOWHERE) return this.last();
    if (position % BLOCK > 0) return position - 1;
    const index = position / BLOCK - 1;
    return index < 0 ? NOWHERE : index * BLOCK + (this.#blocks[index]?.count as number) - 1;
  }

  entryAt(position: number): number {
    const block = this.#blocks[Math.floor(position / BLOCK)] as { words: Uint32Array };
    return block.words[ENTRY + WORDS * (position % BLOCK)] as number;
  }

  /** Returns the index of the block to which a key belongs. */
  #blockOf(key: Uint8Array, high: number, low: number): number {
    const firsts = this.#firsts;
    let from = 1;
    let to = this.#blocks.length;
    while (from < to) {
      const middle = (from + to) >>> 1;
      const order =
        (firsts[2 * middle] as number) - high ||
        (firsts[2 * middle + 1] as number) - low ||
        this.#compare(this.entryAt(middle * BLOCK), key, 0);
      if (order <= 0) from = middle + 1;
      else to = middle;
    }
    return from - 1;
  }

  /** Returns the index of the first entry of a block that is not below `key`. */
  #search(words: Uint32Array, count: number, key: Uint8Array, high: number, low: number): number {
    let from = 0;
    let to = count;
    // The keys of a partition have a long common prefix. A prefix that the key shares with both bounds is also shared by every key
    // between them.
    let sharedBelow = 0;
    let sharedAbove = 0;
    while (from < to) {
      const middle = (from + to) >>> 1;
      const at = WORDS * middle;
      let order = (words[at] as number) - high || (words[LOW + at] as number) - low;
      if (order === 0) {
        order = this.#compare(words[ENTRY + at] as number, key, Math.min(sharedBelow, sharedAbove));
        if (order === 0) return middle;
        if (order < 0) sharedBelow = -order - 1;
        else sharedAbove = order - 1;
      }
      if (order < 0) from = middle + 1;
      else to = middle;
    }
    return from;
  }

  #split(index: number): void {
    const block = this.#blocks[index] as { readonly words: Uint32Array; count: number };
    const half = BLOCK / 2;
    const words = new Uint32Array(WORDS * BLOCK);
    words.set(block.words.subarray(WORDS * half));
    block.count = half;
    this.#blocks.splice(index + 1, 0, { words, count: half });
    this.#firsts.splice(2 * index + 2, 0, words[0] as number, words[LOW] as number);
  }
}

/** Returns four bytes of the key as a number. Missing bytes are 0. This keeps the order of the keys, apart from ties. */
function prefix(key: Uint8Array, at: number): number {
  return (
    (((key[at] ?? 0) << 24) |
      ((key[at + 1] ?? 0) << 16) |
      ((key[at + 2] ?? 0) << 8) |
      (key[at + 3] ?? 0)) >>>
    0
  );
}
