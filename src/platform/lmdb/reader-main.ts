// The program of a reader thread. It is bundled into a text (programs/), and no module imports it.
import { performance } from 'node:perf_hooks';
import { parentPort, workerData } from 'node:worker_threads';
import type { WantedRange } from '../../storage/engine/index.ts';
import { type FetchJob, type FetchResult, FetchSlots } from './fetch-slots.ts';
import { advance, type Lookup, lookupOf } from './key-lookups.ts';
import type { Tree } from './page-format.ts';
import { fetchRange } from './range-fetches.ts';
import type { ReaderData } from './reader-thread.ts';
import { ThreadCounters } from './thread-counters.ts';
import { yieldToMainThread } from './thread-priority.ts';
import { TimedFile } from './timed-file.ts';

/** The job for a single key, with what it has cost so far. */
interface KeyJob extends Lookup {
  readonly slot: number;
  diskMs: number;
}

/**
 * On busy processors, requests for data in memory go first. At a still lower priority, reads from the disk would lose throughput and seem
 * so slow that more threads would be started.
 */
const NICENESS = 6;
/**
 * While keys wait, results are batched for this long, since a turn of the main thread for a single result costs more than its
 * read. That is only for a fast disk, since a slow one would hold the results up with its next read.
 */
const GATHER_MS = 0.5;
/** Each queued job extends the batching delay by this much, since a long queue takes longer anyway. */
const GATHER_MS_PER_JOB = 0.05;
/** The wait for a processor is subtracted only from reads that have taken longer than this. */
const LONG_MS = 1;
/** With this added, `performance.now()` is the same in all threads. */
const ORIGIN_MS = Number(process.hrtime.bigint()) / 1e6 - performance.now();

/**
 * Reads the pages that LMDB will need for a job, so that they are in the page cache.
 *
 * Where the system allows it, the thread begins the reads of all keys that wait, and then waits for the oldest. Otherwise it has one read in
 * flight.
 *
 * The thread has no transaction, so a commit may reuse a page while the thread is descending to it. It may then read the wrong pages,
 * which does no harm: nothing of what it reads is used.
 */
class Reader {
  readonly #thread: number;
  readonly #slots: FetchSlots;
  readonly #file: TimedFile;
  readonly #counters = new ThreadCounters();
  /** The keys that wait for the disk, in the order in which their reads began. */
  readonly #keyJobs: KeyJob[] = [];
  #tree: Tree = { root: undefined, depth: 0 };
  /** The number of commits when that tree was found. */
  #commits: number | undefined;
  /** When the first result came that the main thread has not been notified of. */
  #gatheredAt: number | undefined;

  constructor({ file, memory, thread, koffi }: ReaderData) {
    this.#thread = thread;
    this.#slots = new FetchSlots(memory);
    this.#file = new TimedFile(file, koffi);
  }

  run(): void {
    this.#slots.join();
    parentPort?.postMessage('ready');
    while (!this.#slots.isRetiring(this.#thread)) {
      if (this.#work()) continue;
      this.#tell();
      this.#file.forgetLeaf(this.#tree);
      this.#slots.sleep(this.#thread);
    }
    while (this.#keyJobs.length > 0) this.#continueKey();
    this.#tell();
    this.#slots.leave(this.#thread);
  }

  #findTree(): Tree {
    const commits = this.#slots.commits();
    if (commits !== this.#commits) this.#tree = this.#file.newestTree();
    this.#commits = commits;
    return this.#tree;
  }

  #tell(): void {
    if (this.#gatheredAt !== undefined && this.#slots.signal()) parentPort?.postMessage('done');
    this.#gatheredAt = undefined;
  }

  #finish(slot: number, result: FetchResult): void {
    this.#slots.finish(slot, result);
    this.#gatheredAt ??= performance.now();
  }

  /** Must be called before reads that may block. `isBrief`: they are few, and have begun already. */
  #beginWaiting(isBrief: boolean): void {
    this.#file.beginTiming();
    const now = performance.now();
    const mayStall = this.#slots.isDiskSlow(ORIGIN_MS + now);
    // One thread is enough for all keys, and the cheapest, unless the disk is slow.
    this.#slots.setPolling(this.#thread, isBrief && !mayStall);
    this.#slots.wake();
    const enoughMs = GATHER_MS + GATHER_MS_PER_JOB * (this.#slots.waiting() + this.#keyJobs.length);
    if (now - (this.#gatheredAt ?? now) >= enoughMs || mayStall) this.#tell();
    this.#counters.refreshSample(now);
  }

  /** A wait for a processor would look like a stall of the disk, and start ever more threads. */
  #diskMs(): number {
    const { readMs } = this.#file;
    return readMs > LONG_MS ? Math.max(0, readMs - this.#counters.sampleQueue()) : readMs;
  }

  /** If the file is damaged, the read that follows the fetch or the scrub reports it. */
  #giveUp(): void {
    this.#commits = undefined;
  }

  #beginKey(slot: number, key: Uint8Array): void {
    try {
      const job = Object.assign(lookupOf(key, this.#findTree()), { slot, diskMs: 0 });
      if (!advance(this.#file, job, false)) {
        this.#keyJobs.push(job);
        return;
      }
    } catch {
      this.#giveUp();
    }
    this.#finish(slot, { wasSlow: false, readUs: 0, leavesRead: 0, leavesLeft: 0 });
  }

  #continueKey(): void {
    const job = this.#keyJobs.shift() as KeyJob;
    let isComplete = true;
    this.#beginWaiting(this.#file.hasNowait);
    try {
      isComplete = advance(this.#file, job, true);
    } catch {
      this.#giveUp();
    }
    const ms = this.#file.slowReads > 0 ? this.#diskMs() : 0;
    // Short waits do not justify more threads if the reads of the other keys are in flight meanwhile.
    if (ms > LONG_MS || !this.#file.hasNowait) job.diskMs += ms;
    if (ms > LONG_MS) this.#slots.countLongRead(ms, ORIGIN_MS + performance.now());
    if (!isComplete) {
      this.#keyJobs.push(job);
      return;
    }
    const wasSlow = this.#file.hasNowait || (job.diskMs > 0 && this.#counters.hasReadFromDevice());
    this.#finish(job.slot, { wasSlow, readUs: 1000 * job.diskMs, leavesRead: 0, leavesLeft: 0 });
  }

  /** A range may take long, so the keys that have begun are completed first. */
  #workOnRange(slot: number, range: WantedRange, job: FetchJob): void {
    while (this.#keyJobs.length > 0) this.#continueKey();
    this.#tell();
    this.#beginWaiting(false);
    let leaves = { leavesRead: 0, leavesLeft: 0 };
    try {
      leaves = fetchRange(this.#file, this.#findTree(), range, job);
    } catch {
      this.#giveUp();
    }
    // Some reads are slow only because the thread was preempted. On busy processors that would keep the engine cold, and them busy.
    const wasSlow = this.#file.isMostlySlow() && this.#counters.hasReadFromDevice();
    this.#finish(slot, { wasSlow, readUs: 1000 * this.#diskMs(), ...leaves });
  }

  /** Returns false if there is nothing to do. A function of its own is compiled sooner than the endless loop would be. */
  #work(): boolean {
    const slot =
      this.#file.hasNowait || this.#keyJobs.length === 0 ? this.#slots.take() : undefined;
    if (slot === undefined) {
      if (this.#keyJobs.length === 0) return false;
      this.#continueKey();
      return true;
    }
    const job = this.#slots.job(slot);
    if (job.wanted instanceof Uint8Array) this.#beginKey(slot, job.wanted);
    else this.#workOnRange(slot, job.wanted, job);
    return true;
  }
}

yieldToMainThread(NICENESS);
new Reader(workerData as ReaderData).run();
