import type { Wanted, WantedRange } from '../../storage/engine/index.ts';

/** One read for a thread. */
export interface FetchJob {
  readonly wanted: Wanted;
  /**
   * A job with a `stride` reads only every n-th of the first `leaves` leaves of a range, from the one with the index `first` on, and no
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
  /** If the job has abandoned a range: the number of leaves that it has read, and an estimate of how many more there are. */
  readonly leavesRead: number;
  readonly leavesLeft: number;
}

export const SLOTS = 256;
/** Each thread has a bit of one word. */
const THREADS = 31;
/** If this many jobs wait, one thread does not keep up. */
const BACKLOG = 64;
/** The disk counts as slow for a multiple of each long read, up to a limit in milliseconds. */
const SLOW_PER_LONG_READ = 4;
const SLOW_MS_MAX = 1_000;
/** Longer than any key of a record. A bound of a range is cut to this. */
const KEY_BYTES = 4_000;
// The header words. Each thread waits on a word of its own, its doorbell. The ring has the numbers of the slots, in the order of
// their jobs.
const [SUBMITTED, TAKEN, IS_SIGNALLED, COMMITS, JOINED, SLEEPING] = [0, 1, 2, 3, 4, 5];
const [POLLING, SLOW_UNTIL, RETIRING, WAKEUPS] = [6, 7, 8, 9];
const RING = WAKEUPS + THREADS;
// The words of each slot. TO_LENGTH is -1 for a single key. RESULT is 0 until the job is done.
const [RESULT, FROM_LENGTH, TO_LENGTH, REVERSE, KEYS, BYTES] = [0, 1, 2, 3, 4, 5];
const [LEAVES, FIRST, STRIDE, READ_US, LEAVES_READ, SLOT_WORDS] = [6, 7, 8, 9, 10, 11];
const WORD_MAX = 2 ** 29 - 1;
const WORDS = RING + SLOTS + SLOTS * SLOT_WORDS;

const wordsOf = (slot: number) => RING + SLOTS + slot * SLOT_WORDS;
const inRing = (count: number) => RING + ((count >>> 0) % SLOTS);

/**
 * The shared memory through which the main thread hands jobs to the reader threads. Whichever thread is free takes the next job, without
 * waiting for a turn of the event loop. Each job has a slot until the main thread has collected its result.
 *
 * The sleeping thread with the lowest number is woken first. A few threads then do most of the work, and only these need their code
 * compiled and in the processor's caches.
 */
export class FetchSlots {
  readonly memory: SharedArrayBuffer;
  readonly #words: Int32Array;
  readonly #keys: Uint8Array;

  /** The main thread allocates the memory, and passes it to the other threads. */
  constructor(memory = new SharedArrayBuffer(4 * WORDS + 2 * SLOTS * KEY_BYTES)) {
    this.memory = memory;
    this.#words = new Int32Array(memory, 0, WORDS);
    this.#keys = new Uint8Array(memory, 4 * WORDS);
  }

  #writeKey(place: number, key: Uint8Array): number {
    this.#keys.set(key.length > KEY_BYTES ? key.subarray(0, KEY_BYTES) : key, place * KEY_BYTES);
    return Math.min(key.length, KEY_BYTES);
  }

  #keyAt(place: number, length: number): Uint8Array {
    return this.#keys.subarray(place * KEY_BYTES, place * KEY_BYTES + length);
  }

  /** The number of jobs that no thread has taken. */
  waiting(): number {
    return (Atomics.load(this.#words, SUBMITTED) - Atomics.load(this.#words, TAKEN)) | 0;
  }

  /** Says whether this thread will take further jobs in a moment, so that no other one needs to be woken. */
  setPolling(thread: number, isPolling: boolean): void {
    if (isPolling) Atomics.or(this.#words, POLLING, 1 << thread);
    else Atomics.and(this.#words, POLLING, ~(1 << thread));
  }

  #isPolled(): boolean {
    return (Atomics.load(this.#words, POLLING) & ~Atomics.load(this.#words, SLEEPING)) !== 0;
  }

  /** The word wraps around, so a time far ahead is one that has long passed. */
  #slowMsLeft(now: number): number {
    const ms = (Atomics.load(this.#words, SLOW_UNTIL) - Math.floor(now)) >>> 0;
    return ms > 2 * SLOW_MS_MAX ? 0 : ms;
  }

  /** Notifies the threads that the trees have new roots. */
  committed(): void {
    Atomics.add(this.#words, COMMITS, 1);
  }

  commits(): number {
    return Atomics.load(this.#words, COMMITS);
  }

  submit(slot: number, { wanted, leaves, first, stride }: FetchJob): void {
    const at = wordsOf(slot);
    this.#words[at + RESULT] = 0;
    if (wanted instanceof Uint8Array) {
      this.#words[at + FROM_LENGTH] = this.#writeKey(2 * slot, wanted);
      this.#words[at + TO_LENGTH] = -1;
    } else {
      this.#words[at + FROM_LENGTH] = this.#writeKey(2 * slot, wanted.from);
      this.#words[at + TO_LENGTH] = this.#writeKey(2 * slot + 1, wanted.to);
      this.#words[at + REVERSE] = wanted.reverse ? 1 : 0;
      this.#words[at + KEYS] = Math.min(wanted.keys, WORD_MAX);
      this.#words[at + BYTES] = Math.min(wanted.bytes, WORD_MAX);
      this.#words[at + LEAVES] = Math.min(leaves, WORD_MAX);
      this.#words[at + FIRST] = first;
      this.#words[at + STRIDE] = stride;
    }
    Atomics.store(this.#words, inRing(Atomics.load(this.#words, SUBMITTED)), slot);
    Atomics.add(this.#words, SUBMITTED, 1);
  }

  /** Must be called once by each thread when it starts. */
  join(): void {
    Atomics.add(this.#words, JOINED, 1);
    Atomics.notify(this.#words, JOINED);
  }

  /** Asks the newest thread to finish its jobs and leave. No thread may be started until it has exited. */
  retire(thread: number): void {
    Atomics.or(this.#words, RETIRING, 1 << thread);
    this.#ring(thread);
  }

  isRetiring(thread: number): boolean {
    return (Atomics.load(this.#words, RETIRING) & (1 << thread)) !== 0;
  }

  /** Must be called by a retiring thread when it has no jobs left. It may have been woken for one, which goes to another thread. */
  leave(thread: number): void {
    Atomics.and(this.#words, RETIRING, ~(1 << thread));
    Atomics.sub(this.#words, JOINED, 1);
    this.setPolling(thread, false);
    this.wake();
  }

  /** Blocks until the thread with this number has joined, for at most `ms` milliseconds. Threads start one after the other. */
  awaitJoin(thread: number, ms: number): void {
    Atomics.wait(this.#words, JOINED, thread, ms);
  }

  /** All threads must take `now` from the same clock. */
  countLongRead(ms: number, now: number): void {
    const slowMs = Math.min(this.#slowMsLeft(now) + SLOW_PER_LONG_READ * ms, SLOW_MS_MAX);
    Atomics.store(this.#words, SLOW_UNTIL, now + slowMs);
  }

  isDiskSlow(now: number): boolean {
    return this.#slowMsLeft(now) > 0;
  }

  /** Wakes one thread if jobs wait to which none attends. It must be called after jobs were submitted, and before a thread blocks. */
  wake(): void {
    const jobs = this.waiting();
    if (jobs === 0 || (jobs < BACKLOG && this.#isPolled())) return;
    for (;;) {
      const sleeping = Atomics.load(this.#words, SLEEPING);
      if (sleeping === 0) return;
      const bit = sleeping & -sleeping;
      if (Atomics.compareExchange(this.#words, SLEEPING, sleeping, sleeping ^ bit) !== sleeping)
        continue;
      this.#ring(31 - Math.clz32(bit));
      return;
    }
  }

  #ring(thread: number): void {
    Atomics.add(this.#words, WAKEUPS + thread, 1);
    Atomics.notify(this.#words, WAKEUPS + thread);
  }

  /** Blocks the thread with this number until it is woken, unless there is a job or it is retiring. It attends once it is woken. */
  sleep(thread: number): void {
    const wakeups = Atomics.load(this.#words, WAKEUPS + thread);
    Atomics.or(this.#words, SLEEPING, 1 << thread);
    this.setPolling(thread, true);
    if (this.waiting() === 0 && !this.isRetiring(thread))
      Atomics.wait(this.#words, WAKEUPS + thread, wakeups);
    Atomics.and(this.#words, SLEEPING, ~(1 << thread));
  }

  /** Returns the slot of the next job, if there is one. */
  take(): number | undefined {
    for (;;) {
      const taken = Atomics.load(this.#words, TAKEN);
      if (Atomics.load(this.#words, SUBMITTED) === taken) return undefined;
      const slot = Atomics.load(this.#words, inRing(taken));
      if (Atomics.compareExchange(this.#words, TAKEN, taken, (taken + 1) | 0) === taken)
        return slot;
    }
  }

  job(slot: number): FetchJob {
    const word = (name: number) => this.#words[wordsOf(slot) + name] as number;
    const from = this.#keyAt(2 * slot, word(FROM_LENGTH));
    if (word(TO_LENGTH) < 0) return { wanted: from, leaves: 1, first: 0, stride: 0 };
    const to = this.#keyAt(2 * slot + 1, word(TO_LENGTH));
    const reverse = word(REVERSE) === 1;
    const wanted: WantedRange = { from, to, reverse, keys: word(KEYS), bytes: word(BYTES) };
    return { wanted, leaves: word(LEAVES), first: word(FIRST), stride: word(STRIDE) };
  }

  finish(slot: number, { wasSlow, readUs, leavesRead, leavesLeft }: FetchResult): void {
    this.#words[wordsOf(slot) + READ_US] = Math.min(readUs, WORD_MAX);
    this.#words[wordsOf(slot) + LEAVES_READ] = leavesRead;
    const result = 1 + (wasSlow ? 2 : 0) + 4 * Math.min(leavesLeft, WORD_MAX);
    Atomics.store(this.#words, wordsOf(slot) + RESULT, result);
  }

  /** Returns whether the main thread must be notified of results. One message covers all of them until it calls `listen`. */
  signal(): boolean {
    return Atomics.exchange(this.#words, IS_SIGNALLED, 1) === 0;
  }

  /** Must be called before the results are collected. */
  listen(): void {
    Atomics.store(this.#words, IS_SIGNALLED, 0);
  }

  /** Undefined: the job is not done. */
  result(slot: number): FetchResult | undefined {
    const result = Atomics.load(this.#words, wordsOf(slot) + RESULT);
    if (result === 0) return undefined;
    const readUs = this.#words[wordsOf(slot) + READ_US] as number;
    const leavesRead = this.#words[wordsOf(slot) + LEAVES_READ] as number;
    return { wasSlow: (result & 2) !== 0, readUs, leavesRead, leavesLeft: result >> 2 };
  }
}
