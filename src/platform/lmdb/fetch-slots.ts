import type { Wanted, WantedRange } from '../../storage/engine/index.ts';

/** One read for a thread. */
export interface FetchJob {
  readonly wanted: Wanted;
  /**
   * A job with a `stride` reads only every so many of the first `leaves` leaves of a range, from the one with the index `first` on, and no
   * values outside them. It runs ahead of the job that reads everything. That job may give up after `leaves` leaves, if they were slow.
   */
  readonly leaves: number;
  readonly first: number;
  readonly stride: number;
}

export interface FetchResult {
  /** Whether a read has probably gone to the disk. */
  readonly wasSlow: boolean;
  /** The time of all reads in microseconds, without the waits for a processor that are known. */
  readonly readUs: number;
  /** If the job has given up a range: the number of leaves that it has read, and an estimate of how many more there are. */
  readonly leavesRead: number;
  readonly leavesLeft: number;
}

export type FetchSlots = ReturnType<typeof fetchSlots>;

/**
 * The shared memory through which the main thread hands jobs to the reader threads. Whichever thread is free takes the next job, without
 * waiting for a turn of the event loop. Each job has a slot until the main thread has collected its result.
 *
 * The sleeping thread with the lowest number is woken first. A few threads then do most of the work, and only these need their code
 * compiled and in the processor's caches.
 *
 * Threads get the source text of this function, so that it must not refer to anything outside. Without `shared`, it allocates the memory.
 */
export function fetchSlots(shared?: SharedArrayBuffer) {
  const SLOTS = 256;
  /** Each thread has a bit of one word. */
  const THREADS = 31;
  /** If so many jobs wait, one thread does not keep up. */
  const BACKLOG = 64;
  /** The disk counts as slow for a multiple of each long read, up to a limit in milliseconds. */
  const SLOW_PER_LONG_READ = 4;
  const SLOW_MS_MAX = 1_000;
  /** Longer than any key of a record. A bound of a range is cut to this. */
  const KEY_BYTES = 4_000;
  // The words at the beginning. Each thread sleeps on a bell of its own. The ring has the numbers of the slots, in the order of their jobs.
  const [SUBMITTED, TAKEN, IS_SIGNALLED, COMMITS, JOINED, SLEEPING] = [0, 1, 2, 3, 4, 5];
  const [ATTENDING, SLOW_UNTIL, BELLS] = [6, 7, 8];
  const RING = BELLS + THREADS;
  // The words of each slot. TO_LENGTH is -1 for a single key. RESULT is 0 until the job is done.
  const [RESULT, FROM_LENGTH, TO_LENGTH, REVERSE, KEYS, BYTES] = [0, 1, 2, 3, 4, 5];
  const [LEAVES, FIRST, STRIDE, READ_US, LEAVES_READ, SLOT_WORDS] = [6, 7, 8, 9, 10, 11];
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

  /** The number of jobs that no thread has taken. */
  const waiting = (): number => (Atomics.load(words, SUBMITTED) - Atomics.load(words, TAKEN)) | 0;

  /** Says whether this thread will take further jobs in a moment, so that no other one needs to be woken. */
  const attend = (thread: number, does: boolean): void => {
    if (does) Atomics.or(words, ATTENDING, 1 << thread);
    else Atomics.and(words, ATTENDING, ~(1 << thread));
  };
  const isAttended = () => (Atomics.load(words, ATTENDING) & ~Atomics.load(words, SLEEPING)) !== 0;

  /** The word wraps around, so a time far ahead is one that has long passed. */
  const slowMsLeft = (now: number): number => {
    const ms = (Atomics.load(words, SLOW_UNTIL) - Math.floor(now)) >>> 0;
    return ms > 2 * SLOW_MS_MAX ? 0 : ms;
  };

  return {
    memory,
    SLOTS,
    waiting,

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

    /** Must be called once by each thread when it starts. */
    join: (): void => {
      Atomics.add(words, JOINED, 1);
      Atomics.notify(words, JOINED);
    },
    /** Blocks until the thread with this number has joined, for at most so many milliseconds. Threads start one after the other. */
    awaitJoin: (thread: number, ms: number): void => void Atomics.wait(words, JOINED, thread, ms),

    /** All threads must take `now` from the same clock. */
    countLongRead: (ms: number, now: number): void => {
      const slowMs = Math.min(slowMsLeft(now) + SLOW_PER_LONG_READ * ms, SLOW_MS_MAX);
      Atomics.store(words, SLOW_UNTIL, now + slowMs);
    },
    isDiskSlow: (now: number): boolean => slowMsLeft(now) > 0,

    attend,

    /** Wakes one thread if jobs wait to which none attends. It must be called after jobs were submitted, and before a thread blocks. */
    wake: (): void => {
      const jobs = waiting();
      if (jobs === 0 || (jobs < BACKLOG && isAttended())) return;
      for (;;) {
        const sleeping = Atomics.load(words, SLEEPING);
        if (sleeping === 0) return;
        const bit = sleeping & -sleeping;
        if (Atomics.compareExchange(words, SLEEPING, sleeping, sleeping ^ bit) !== sleeping)
          continue;
        const bell = BELLS + 31 - Math.clz32(bit);
        Atomics.add(words, bell, 1);
        Atomics.notify(words, bell);
        return;
      }
    },

    /** Blocks the thread with this number until it is woken, unless there is a job. It attends from the moment at which it is woken. */
    sleep: (thread: number): void => {
      const rung = Atomics.load(words, BELLS + thread);
      Atomics.or(words, SLEEPING, 1 << thread);
      attend(thread, true);
      if (waiting() === 0) Atomics.wait(words, BELLS + thread, rung);
      Atomics.and(words, SLEEPING, ~(1 << thread));
    },

    /** Returns the slot of the next job, if there is one. */
    take: (): number | undefined => {
      for (;;) {
        const taken = Atomics.load(words, TAKEN);
        if (Atomics.load(words, SUBMITTED) === taken) return undefined;
        const slot = Atomics.load(words, inRing(taken));
        if (Atomics.compareExchange(words, TAKEN, taken, (taken + 1) | 0) === taken) return slot;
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

    finish: (slot: number, { wasSlow, readUs, leavesRead, leavesLeft }: FetchResult): void => {
      words[wordsOf(slot) + READ_US] = Math.min(readUs, WORD_MAX);
      words[wordsOf(slot) + LEAVES_READ] = leavesRead;
      const result = 1 + (wasSlow ? 2 : 0) + 4 * Math.min(leavesLeft, WORD_MAX);
      Atomics.store(words, wordsOf(slot) + RESULT, result);
    },

    /** Returns whether the main thread must be told of results. One message covers all of them until it calls `listen`. */
    signal: (): boolean => Atomics.exchange(words, IS_SIGNALLED, 1) === 0,

    /** Must be called before the results are collected. */
    listen: (): void => void Atomics.store(words, IS_SIGNALLED, 0),

    /** Undefined: the job is not done. */
    result: (slot: number): FetchResult | undefined => {
      const result = Atomics.load(words, wordsOf(slot) + RESULT);
      if (result === 0) return undefined;
      const readUs = words[wordsOf(slot) + READ_US] as number;
      const leavesRead = words[wordsOf(slot) + LEAVES_READ] as number;
      return { wasSlow: (result & 2) !== 0, readUs, leavesRead, leavesLeft: result >> 2 };
    },
  };
}
