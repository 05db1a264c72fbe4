import type * as Fs from 'node:fs';
import { createRequire } from 'node:module';
import type { MessagePort, Worker } from 'node:worker_threads';
import type { WantedRange } from '../../storage/engine/index.ts';
import { type FetchJob, type FetchResult, fetchSlots } from './fetch-slots.ts';
import { keyLookups, type Lookup } from './key-lookups.ts';
import { nowaitRead } from './nowait-read.ts';
import { ENVIRONMENT, RECORDS } from './options.ts';
import { pageFormat, type Tree } from './page-format.ts';
import { rangeFetches } from './range-fetches.ts';
import { type Require, startThread } from './start-thread.ts';
import { threadCounters } from './thread-counters.ts';
import { type PageAt, treeReader } from './tree-reader.ts';

interface ThreadData {
  readonly file: string;
  readonly pageBytes: number;
  readonly records: string;
  readonly memory: SharedArrayBuffer;
  readonly thread: number;
  readonly koffi: string | undefined;
}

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

const PARTS = {
  fetchSlots,
  keyLookups,
  nowaitRead,
  pageFormat,
  rangeFetches,
  threadCounters,
  treeReader,
};

/** Starts a thread that takes jobs from the slots until it is terminated. It sends `ready` first, and `done` when there are results. */
export function startReaderThread(file: string, memory: SharedArrayBuffer, thread: number): Worker {
  const pageBytes = ENVIRONMENT.pageSize;
  const workerData: ThreadData = {
    file,
    pageBytes,
    records: RECORDS.name,
    memory,
    thread,
    koffi: pathOfKoffi(),
  };
  // The options of the process may load code into each thread, which this one does not need.
  const options = { workerData, execArgv: [], env: {} };
  const resourceLimits = { maxYoungGenerationSizeMb: 1 };
  return startThread(runReaderThread, PARTS, { ...options, resourceLimits }, NICENESS);
}

/** The library is optional. */
function pathOfKoffi(): string | undefined {
  try {
    return createRequire(import.meta.url).resolve('koffi');
  } catch {
    return undefined;
  }
}

/**
 * Reads the pages that LMDB will need for a job, so that they are in the page cache. It runs in the thread, so that it must not refer to
 * anything outside.
 *
 * Where the system allows it, the thread begins the reads of all keys that wait, and then waits for the oldest. Otherwise it has one read in
 * flight.
 *
 * The thread has no transaction, so a commit may use a page again while the thread is on its way there. It may then read the wrong pages,
 * which does no harm: nothing of what it reads is used.
 */
function runReaderThread(require: Require, parts: typeof PARTS): void {
  /** A read from the page cache takes a few microseconds. */
  const SLOW_MS = 0.04;
  /** A range that has taken so long is shared with other threads. */
  const PATIENCE_MS = 0.5;
  /**
   * While keys wait, the results of so much time are gathered, since a turn of the main thread for a single result costs more than its
   * read. That is only for a fast disk, since a slow one would hold the results up with its next read.
   */
  const GATHER_MS = 0.5;
  /** Each job that waits adds so much, since a long queue takes longer anyway. */
  const GATHER_MS_PER_JOB = 0.05;
  /** The wait for a processor is known to within this time, since asking for it before each job would cost too much. */
  const SAMPLE_MS = 10;
  /** That wait is subtracted only from reads that have taken longer than this. */
  const LONG_MS = 1;
  const VALUE_BYTES = 128 * 1024;
  const { parentPort, workerData } = require('node:worker_threads') as {
    parentPort: MessagePort;
    workerData: ThreadData;
  };
  const fs = require('node:fs') as typeof Fs;
  const { pageBytes } = workerData;
  const { performance, process } = globalThis;
  /** With this added, `performance.now()` is the same in all threads. */
  const originMs = Number(process.hrtime.bigint()) / 1e6 - performance.now();
  const fd = fs.openSync(workerData.file, 'r');
  const nowait = parts.nowaitRead(require, workerData.koffi, fd);
  const slots = parts.fetchSlots(workerData.memory);
  const format = parts.pageFormat(pageBytes);
  const scratch = Buffer.allocUnsafeSlow(VALUE_BYTES);
  /** The page that was read last on each level. Those of the upper levels are the same for many jobs. */
  const levels: { number: number; readonly page: Buffer }[] = [];
  let commits: number | undefined;
  let tree: Tree = { root: undefined, depth: 0 };
  let reads = 0;
  let slowReads = 0;
  let readMs = 0;
  const isMostlySlow = () => 8 * slowReads > reads;

  const read = (into: Buffer, length: number, position: number, waits = true): boolean => {
    if (!waits) return nowait?.(into, length, position) ?? false;
    const began = performance.now();
    if (fs.readSync(fd, into, 0, length, position) === 0) throw new RangeError('no such page');
    const ms = performance.now() - began;
    readMs += ms;
    reads++;
    if (ms > SLOW_MS * Math.ceil(length / pageBytes)) slowReads++;
    return true;
  };

  const counters = parts.threadCounters(fs, pageBytes);
  let queued = { ms: 0, at: Number.NEGATIVE_INFINITY };
  /** Returns for how long the thread has waited for a processor since the last call. */
  const sampleQueue = (): number => {
    const before = queued.ms;
    queued = { ms: counters.queuedMs(), at: performance.now() };
    return queued.ms - before;
  };

  const page = (number: number, level: number, { depth }: Tree, waits: boolean) => {
    levels[level] ??= { number: -1, page: Buffer.allocUnsafeSlow(pageBytes) };
    const held = levels[level];
    if (held.number === number && level < depth) return held.page;
    held.number = -1;
    if (!read(held.page, pageBytes, number * pageBytes, waits)) return undefined;
    if (!format.isKind(held.page, level < depth ? format.BRANCH : format.LEAF)) {
      throw new RangeError('the page has been used again');
    }
    held.number = number;
    return held.page;
  };
  const pages = (from: number, to: number, waits: boolean): number => {
    const count = Math.min(to - from, VALUE_BYTES / pageBytes);
    return read(scratch, count * pageBytes, from * pageBytes, waits) ? count : 0;
  };
  const pageAt: PageAt = (number, level, of) => page(number, level, of, true) as Buffer;
  const reader = parts.treeReader(format, pageAt);
  const advance = parts.keyLookups(format, reader, { page, pages });
  const isSlow = () => readMs >= PATIENCE_MS && isMostlySlow();
  const fetchRange = parts.rangeFetches(format, reader, { pageAt, pages, isSlow });

  const findTree = (): void => {
    const now = slots.commits();
    if (now === commits) return;
    for (const held of levels) if (held) held.number = -1;
    read(scratch, pageBytes + format.metaBytes, 0);
    tree = reader.named(format.head(scratch, scratch.subarray(pageBytes)).main, workerData.records);
    commits = now;
  };

  /** When the first result came that the main thread has not been told of. */
  let gatheredAt: number | undefined;

  const tell = (): void => {
    if (gatheredAt !== undefined && slots.signal()) parentPort.postMessage('done');
    gatheredAt = undefined;
  };

  const finish = (slot: number, result: FetchResult): void => {
    slots.finish(slot, result);
    gatheredAt ??= performance.now();
  };

  /** The keys that wait for the disk, in the order in which their reads began. */
  const keyJobs: KeyJob[] = [];

  /** Must be called before reads that may block. `isBrief`: they are few, and have begun already. */
  const beginWaiting = (isBrief: boolean): void => {
    reads = 0;
    slowReads = 0;
    readMs = 0;
    const now = performance.now();
    const mayStall = slots.isDiskSlow(originMs + now);
    // One thread is enough for all keys, and the cheapest, unless the disk is slow.
    slots.attend(workerData.thread, isBrief && !mayStall);
    slots.wake();
    const enoughMs = GATHER_MS + GATHER_MS_PER_JOB * (slots.waiting() + keyJobs.length);
    if (now - (gatheredAt ?? now) >= enoughMs || mayStall) tell();
    if (now - queued.at > SAMPLE_MS) sampleQueue();
  };

  /** A wait for a processor would look like a stall of the disk, and start ever more threads. */
  const diskMs = () => (readMs > LONG_MS ? Math.max(0, readMs - sampleQueue()) : readMs);

  /** If the file is damaged, the read that follows the fetch or the scrub reports it. */
  const giveUp = (): void => {
    commits = undefined;
  };

  const beginKey = (slot: number, key: Uint8Array): void => {
    try {
      findTree();
      const job = { slot, key, tree, number: tree.root ?? 0, level: 1, end: 0, diskMs: 0 };
      if (!advance(job, false)) {
        keyJobs.push(job);
        return;
      }
    } catch {
      giveUp();
    }
    finish(slot, { wasSlow: false, readUs: 0, leavesRead: 0, leavesLeft: 0 });
  };

  const continueKey = (): void => {
    const job = keyJobs.shift() as KeyJob;
    let isComplete = true;
    beginWaiting(nowait !== undefined);
    try {
      isComplete = advance(job, true);
    } catch {
      giveUp();
    }
    const ms = slowReads > 0 ? diskMs() : 0;
    // Short waits are no reason for more threads if the reads of the other keys are in flight meanwhile.
    if (ms > LONG_MS || !nowait) job.diskMs += ms;
    if (ms > LONG_MS) slots.countLongRead(ms, originMs + performance.now());
    if (!isComplete) {
      keyJobs.push(job);
      return;
    }
    const wasSlow = nowait !== undefined || (job.diskMs > 0 && counters.hasReadFromDevice());
    finish(job.slot, { wasSlow, readUs: 1000 * job.diskMs, leavesRead: 0, leavesLeft: 0 });
  };

  /** A range may take long, so the keys that have begun are completed first. */
  const workOnRange = (slot: number, range: WantedRange, job: FetchJob): void => {
    while (keyJobs.length > 0) continueKey();
    tell();
    beginWaiting(false);
    let leaves = { leavesRead: 0, leavesLeft: 0 };
    try {
      findTree();
      leaves = fetchRange(tree, range, job);
    } catch {
      giveUp();
    }
    // Some reads are slow only because the thread was preempted. On busy processors that would keep the engine cold, and them busy.
    const wasSlow = isMostlySlow() && counters.hasReadFromDevice();
    finish(slot, { wasSlow, readUs: 1000 * diskMs(), ...leaves });
  };

  /** Returns false if there is nothing to do. A function of its own is compiled sooner than the endless loop would be. */
  const work = (): boolean => {
    const slot = nowait || keyJobs.length === 0 ? slots.take() : undefined;
    if (slot === undefined) {
      if (keyJobs.length === 0) return false;
      continueKey();
      return true;
    }
    const job = slots.job(slot);
    if (job.wanted instanceof Uint8Array) beginKey(slot, job.wanted);
    else workOnRange(slot, job.wanted, job);
    return true;
  };

  slots.join();
  parentPort.postMessage('ready');
  for (;;) {
    if (work()) continue;
    tell();
    slots.sleep(workerData.thread);
  }
}
