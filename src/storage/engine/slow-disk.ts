/**
 * What a node does when its disk serves few requests a second, as an ordinary volume of a cloud does.
 *
 * Such a disk has one queue, and each write of a flush is about one request in it. A usual commit thus makes the log wait, and with it
 * every client. So the node lets its flushes fall behind, and pays with memory. Commits become small, which lets the log pass between them.
 * Memtables grow meanwhile, so that the next flush finds more writes that share a page, and needs fewer requests for each.
 *
 * If clients write more than the disk can take even so, the extra memory fills. The commits then grow again and take the disk from the
 * log. That slows clients down smoothly, before the memtables are full and writes have to be refused.
 *
 * {@link DiskSpeed} decides whether the disk is slow. `MemtableBudget` applies the limit, and `PartedFlush` the size of commits.
 */
import { SLICE_WRITES, USUAL_WRITES } from './flush-pieces.ts';

/** A long value has adjacent pages. About this many of its bytes take a volume as long as one request. */
const REQUEST_BYTES = 32 * 1024;
/** A disk turns slow below the first of these rates, and fast above the second one, in writes a second. */
const SLOW_RATE = 6_000;
const FAST_RATE = 9_000;
/** A sample has at least this many writes. So many samples in a row must agree, since every disk stalls now and then. */
const SAMPLE_WRITES = 256;
const SAMPLES = 3;
/** A commit of so few writes shows what any commit costs. One of fewer than the second number shows nothing else. */
const EMPTY_WRITES = 2;
const COUNTED_WRITES = 16;

/** Memtables take extra memory for at most this many keys, since a restart has to apply them again. */
const EXTENDED_KEYS_MAX = 200_000;
/** They take at most this much for each key. Longer values share no page, so that larger flushes would only last longer. */
export const EXTRA_PER_KEY = 4096;
/** From this share of the extra memory on, the disk is said to limit the writes. The pauses of flushes alone can use a little of it. */
export const DISK_BOUND_SHARE = 1 / 8;
/** While flushes need the disk, the scrub reads at most about 1 MB a second. Each of its pages costs a request. */
export const SLOW_SCRUB_BYTES_PER_MS = 1_000;

/**
 * Finds out whether the disk is slow. It measures for how long the commits of flushes wait for the disk. The fixed time of a commit
 * does not count, since smaller commits would not shorten it.
 */
export class DiskSpeed {
  isSlow = false;
  #fixedMs = Number.POSITIVE_INFINITY;
  #sample = { writes: 0, ms: 0 };
  #contrarySamples = 0;

  /** Counts a commit with its `Engine.syncMs`. */
  count(keys: number, bytes: number, syncMs: number): void {
    const writes = keys + bytes / REQUEST_BYTES;
    // The fixed time rises slowly, so that a stall is not taken for it.
    if (writes <= EMPTY_WRITES) this.#fixedMs = Math.min(syncMs, 1 + 2 * this.#fixedMs);
    if (writes < COUNTED_WRITES) return;
    this.#sample.writes += writes;
    this.#sample.ms += Math.max(0, syncMs - (Number.isFinite(this.#fixedMs) ? this.#fixedMs : 0));
    if (this.#sample.writes < SAMPLE_WRITES) return;
    const rate = (1000 * this.#sample.writes) / this.#sample.ms;
    this.#sample = { writes: 0, ms: 0 };
    const isContrary = this.isSlow ? rate > FAST_RATE : rate < SLOW_RATE;
    this.#contrarySamples = isContrary ? (this.#contrarySamples + 1) % SAMPLES : 0;
    if (isContrary && this.#contrarySamples === 0) this.isSlow = !this.isSlow;
  }
}

/** The size of a commit, as a multiple of a usual one. It grows from one slice to `sizeMax` as `urgency` goes from 0 to 1. */
export function slowCommitSize(urgency: number, sizeMax: number): number {
  const smallest = SLICE_WRITES / USUAL_WRITES;
  // The square lets memtables grow before clients are slowed down.
  return smallest * (sizeMax / smallest) ** (urgency ** 2);
}

/** The limit of memtables that hold these bytes and keys, if they may add up to `extra` bytes to the `usual` limit. */
export function extendedLimit(usual: number, extra: number, bytes: number, keys: number): number {
  const byKeys = (EXTENDED_KEYS_MAX * bytes) / keys;
  return Math.max(usual, Math.min(usual + Math.min(extra, EXTRA_PER_KEY * keys), byKeys));
}
