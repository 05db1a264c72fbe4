import type { Wanted, WantedRange } from '../engine.ts';

/** One read for a thread. */
export interface FetchJob {
  readonly wanted: Wanted;
  /**
   * For a range: the number of leaves to read at most. A job with a `stride` reads only every so many of them, from the leaf with the
   * index `first` on, and no values outside them. It runs ahead of the job that reads everything.
   */
  readonly leaves: number;
  readonly first: number;
  readonly stride: number;
}

export interface FetchResult {
  /** Whether a read has probably gone to the disk. */
  readonly wasSlow: boolean;
  /** The time of all reads, in microseconds. */
  readonly readUs: number;
  /** For a range that does not end within the job's leaves: an estimate of how many more it has. */
  readonly leavesLeft: number;
}

export type FetchSlots = ReturnType<typeof fetchSlots>;

/**
 * The shared memory through which the main thread hands jobs to the reader threads. Whichever thread is free takes the next job, without
 * waiting for a turn of the event loop. Each job has a slot until the main thread has collected its result.
 *
 * Threads get the source text of this function, so that it must not refer to anything outside. Without `shared`, it allocates the memory.
 */
export function fetchSlots(shared?: SharedArrayBuffer) {
  const SLOTS = 256;
  /** Longer than any key of a record. A bound of a range is cut to this. */
  const KEY_BYTES = 4_000;
  // The words at the beginning. The ring has the numbers of the slots, in the order of their jobs.
  const [SUBMITTED, TAKEN, IS_SIGNALLED, COMMITS, RING] = [0, 1, 2, 3, 4];
  // The words of each slot. TO_LENGTH is -1 for a single key. RESULT is 0 until the job is done.
  const [RESULT, FROM_LENGTH, TO_LENGTH, REVERSE, KEYS, BYTES] = [0, 1, 2, 3, 4, 5];
  const [LEAVES, FIRST, STRIDE, READ_US, SLOT_WORDS] = [6, 7, 8, 9, 10];
  const WORD_MAX = 2 ** 29 - 1;
  const WORDS = RING + SLOTS + SLOTS * SLOT_WORDS;

  const memory = shared ?? new SharedArrayBuffer(4 * WORDS + 2 * SLOTS * KEY_BYTES);
  const words = new Int32Array(memory, 0, WORDS);
  const keys = new Uint8Array(memory, 4 * WORDS);
  const wordsOf = (slot: number) => RING + SLOTS + slot * SLOT_WORDS;
  const inRing = (count: number) => RING + ((count >>> 0) % SLOTS);

  const writeKey = (place: number, key: Uint8Array): number => {
    keys.set(key.length > KEY_BYTES ? key.subarray(0, KEY_BYTES) : key, place * KEY_BYTES);
    return Math.min(key.length, KEY_BYTES);
  };
  const keyAt = (place: number, length: number) =>
    keys.subarray(place * KEY_BYTES, place * KEY_BYTES + length);

  return {
    memory,
    SLOTS,

    /** Tells the threads that the trees have new roots. */
    committed: (): void => void Atomics.add(words, COMMITS, 1),
    commits: (): number => Atomics.load(words, COMMITS),

    submit: (slot: number, { wanted, leaves, first, stride }: FetchJob): void => {
      const at = wordsOf(slot);
      words[at + RESULT] = 0;
      if (wanted instanceof Uint8Array) {
        words[at + FROM_LENGTH] = writeKey(2 * slot, wanted);
        words[at + TO_LENGTH] = -1;
      } else {
        words[at + FROM_LENGTH] = writeKey(2 * slot, wanted.from);
        words[at + TO_LENGTH] = writeKey(2 * slot + 1, wanted.to);
        words[at + REVERSE] = wanted.reverse ? 1 : 0;
        words[at + KEYS] = Math.min(wanted.keys, WORD_MAX);
        words[at + BYTES] = Math.min(wanted.bytes, WORD_MAX);
        words[at + LEAVES] = Math.min(leaves, WORD_MAX);
        words[at + FIRST] = first;
        words[at + STRIDE] = stride;
      }
      Atomics.store(words, inRing(Atomics.load(words, SUBMITTED)), slot);
      Atomics.add(words, SUBMITTED, 1);
    },

    /** Must be called after jobs were submitted. It wakes one thread, which wakes the next. */
    wake: (): void => void Atomics.notify(words, SUBMITTED, 1),

    /** Blocks until there is a job, and returns its slot. */
    take: (): number => {
      for (;;) {
        const taken = Atomics.load(words, TAKEN);
        if (Atomics.wait(words, SUBMITTED, taken) !== 'not-equal') continue;
        const slot = Atomics.load(words, inRing(taken));
        const next = (taken + 1) | 0;
        if (Atomics.compareExchange(words, TAKEN, taken, next) !== taken) continue;
        if (Atomics.load(words, SUBMITTED) !== next) Atomics.notify(words, SUBMITTED, 1);
        return slot;
      }
    },

    job: (slot: number): FetchJob => {
      const word = (name: number) => words[wordsOf(slot) + name] as number;
      const from = keyAt(2 * slot, word(FROM_LENGTH));
      if (word(TO_LENGTH) < 0) return { wanted: from, leaves: 1, first: 0, stride: 0 };
      const to = keyAt(2 * slot + 1, word(TO_LENGTH));
      const reverse = word(REVERSE) === 1;
      const wanted: WantedRange = { from, to, reverse, keys: word(KEYS), bytes: word(BYTES) };
      return { wanted, leaves: word(LEAVES), first: word(FIRST), stride: word(STRIDE) };
    },

    /** Returns whether the main thread must be told. One message covers all results until it calls `listen`. */
    finish: (slot: number, { wasSlow, readUs, leavesLeft }: FetchResult): boolean => {
      words[wordsOf(slot) + READ_US] = Math.min(readUs, WORD_MAX);
      const result = 1 + (wasSlow ? 2 : 0) + 4 * Math.min(leavesLeft, WORD_MAX);
      Atomics.store(words, wordsOf(slot) + RESULT, result);
      return Atomics.exchange(words, IS_SIGNALLED, 1) === 0;
    },

    /** Must be called before the results are collected. */
    listen: (): void => void Atomics.store(words, IS_SIGNALLED, 0),

    /** Undefined: the job is not done. */
    result: (slot: number): FetchResult | undefined => {
      const result = Atomics.load(words, wordsOf(slot) + RESULT);
      if (result === 0) return undefined;
      const readUs = words[wordsOf(slot) + READ_US] as number;
      return { wasSlow: (result & 2) !== 0, readUs, leavesLeft: result >> 2 };
    },
  };
}
