import type * as Fs from 'node:fs';
import type { MessagePort, Worker } from 'node:worker_threads';
import type { WantedRange } from '../engine.ts';
import { type FetchJob, fetchSlots } from './fetch-slots.ts';
import { ENVIRONMENT, RECORDS } from './options.ts';
import { pageFormat, type Tree } from './page-format.ts';
import { type Require, startThread } from './start-thread.ts';
import { threadCounters } from './thread-counters.ts';
import { treeReader } from './tree-reader.ts';

interface ThreadData {
  readonly file: string;
  readonly pageBytes: number;
  readonly records: string;
  readonly memory: SharedArrayBuffer;
  readonly thread: number;
}

/**
 * On busy processors, requests for data in memory go first. At a still lower priority, reads from the disk would lose throughput and seem
 * so slow that more threads would be started.
 */
const NICENESS = 6;

const PARTS = { fetchSlots, pageFormat, threadCounters, treeReader };

/** Starts a thread that takes jobs from the slots until it is terminated. It sends `ready` first, and `done` when there are results. */
export function startReaderThread(file: string, memory: SharedArrayBuffer, thread: number): Worker {
  const pageBytes = ENVIRONMENT.pageSize;
  const workerData: ThreadData = { file, pageBytes, records: RECORDS.name, memory, thread };
  // The options of the process may load code into each thread, which this one does not need.
  const options = { workerData, execArgv: [], env: {} };
  const resourceLimits = { maxYoungGenerationSizeMb: 1 };
  return startThread(runReaderThread, PARTS, { ...options, resourceLimits }, NICENESS);
}

/**
 * Reads the pages that LMDB will need for a job, so that they are in the page cache. It runs in the thread, so that it must not refer to
 * anything outside.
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
   * While keys wait, the results of so much reading are gathered, since a turn of the main thread for a single result costs more than its
   * read. Only the two threads of a fast disk do so. A disk that has needed more may stall the next read, and the results with it.
   */
  const GATHER_MS = 2;
  const GATHERING_THREADS = 2;
  /** Each job that waits adds so much, since a long queue takes longer anyway. */
  const GATHER_MS_PER_JOB = 0.1;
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
  const { performance } = globalThis;
  const fd = fs.openSync(workerData.file, 'r');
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
  let leavesRead = 0;
  const isMostlySlow = () => 8 * slowReads > reads;

  const read = (into: Buffer, length: number, position: number): void => {
    const began = performance.now();
    if (fs.readSync(fd, into, 0, length, position) === 0) throw new RangeError('no such page');
    const ms = performance.now() - began;
    readMs += ms;
    reads++;
    if (ms > SLOW_MS * Math.ceil(length / pageBytes)) slowReads++;
  };

  const counters = parts.threadCounters(fs, pageBytes);
  let queued = { ms: 0, at: Number.NEGATIVE_INFINITY };
  /** Returns for how long the thread has waited for a processor since the last call. */
  const sampleQueue = (): number => {
    const before = queued.ms;
    queued = { ms: counters.queuedMs(), at: performance.now() };
    return queued.ms - before;
  };

  const pageAt = (number: number, level: number, { depth }: Tree): Buffer => {
    levels[level] ??= { number: -1, page: Buffer.allocUnsafeSlow(pageBytes) };
    const held = levels[level];
    if (held.number === number && level < depth) return held.page;
    held.number = -1;
    read(held.page, pageBytes, number * pageBytes);
    if (!format.isKind(held.page, level < depth ? format.BRANCH : format.LEAF)) {
      throw new RangeError('the page has been used again');
    }
    held.number = number;
    return held.page;
  };
  const reader = parts.treeReader(format, pageAt);

  const findTree = (): void => {
    const now = slots.commits();
    if (now === commits) return;
    for (const held of levels) if (held) held.number = -1;
    read(scratch, pageBytes + format.metaBytes, 0);
    tree = reader.named(format.head(scratch, scratch.subarray(pageBytes)).main, workerData.records);
    commits = now;
  };

  /** The places of the values outside the present leaf that have yet to be read, in whole pages. */
  const runs: { readonly from: number; readonly to: number }[] = [];

  const wantValue = (leaf: Buffer, i: number): void => {
    const from = format.overflow(leaf, i);
    if (from === undefined) return;
    const length = format.headBytes + format.valueBytes(leaf, i);
    runs.push({ from, to: from + Math.ceil(length / pageBytes) });
  };

  /** Values that were written together are mostly adjacent in the file, though not in the order of their keys. They share their reads. */
  const fetchValues = (): void => {
    if (runs.length === 0) return;
    const sorted = runs.splice(0).sort((a, b) => a.from - b.from);
    let first: number | undefined;
    for (const [i, { from, to }] of sorted.entries()) {
      first ??= from;
      if (sorted[i + 1]?.from === to) continue;
      for (let at = first * pageBytes; at < to * pageBytes; at += VALUE_BYTES) {
        read(scratch, Math.min(VALUE_BYTES, to * pageBytes - at), at);
      }
      first = undefined;
    }
  };

  const fetchKey = (key: Uint8Array): void => {
    const leaf = reader.leafFor(tree, key);
    if (!leaf) return;
    const i = reader.indexOf(leaf, key);
    if (i < format.count(leaf) && format.compare(leaf, i, key) === 0) wantValue(leaf, i);
  };

  /** Returns `leavesLeft`. Like a cursor, it reads one record more than is asked for. */
  const fetchRange = (range: WantedRange, leavesMin: number): number => {
    const { from, to, reverse = false } = range;
    let { keys, bytes } = range;
    let leavesLeft = 0;
    reader.eachLeaf(tree, { start: reverse ? to : from, reverse }, (number) => {
      const leaf = pageAt(number, tree.depth, tree);
      const count = format.count(leaf);
      const low = reader.indexOf(leaf, from);
      const high = reader.indexOf(leaf, to);
      for (let n = 0; n < high - low; n++) {
        const i = reverse ? high - 1 - n : low + n;
        wantValue(leaf, i);
        if (keys-- <= 0 || bytes <= 0) return false;
        bytes -= format.valueBytes(leaf, i);
      }
      fetchValues();
      if (reverse ? low > 0 : high < count) return false;
      if (++leavesRead < leavesMin || readMs < PATIENCE_MS || !isMostlySlow()) return true;
      let leafBytes = 1;
      for (let i = 0; i < count; i++) leafBytes += format.valueBytes(leaf, i);
      leavesLeft = Math.max(1, Math.ceil(Math.min((keys + 1) / count, bytes / leafBytes)));
      return false;
    });
    return leavesLeft;
  };

  const fetchStripe = ({ from, to, reverse = false }: WantedRange, job: FetchJob): void => {
    let index = 0;
    const span = reverse ? { start: to, end: from, reverse } : { start: from, end: to, reverse };
    reader.eachLeaf(tree, span, (number) => {
      if (index >= job.first && (index - job.first) % job.stride === 0) {
        pageAt(number, tree.depth, tree);
      }
      return ++index < job.leaves;
    });
  };

  /** The time of the jobs whose results the main thread has not been told of. Undefined if there are none. */
  let gatheredMs: number | undefined;

  const tell = (): void => {
    if (gatheredMs !== undefined && slots.signal()) parentPort.postMessage('done');
    gatheredMs = undefined;
  };

  /** A function of its own is compiled sooner than the endless loop would be. */
  const work = (slot: number): void => {
    let leavesLeft = 0;
    reads = 0;
    slowReads = 0;
    readMs = 0;
    leavesRead = 0;
    const job = slots.job(slot);
    const { wanted } = job;
    const isKey = wanted instanceof Uint8Array;
    if (!isKey) tell();
    slots.wake();
    if (performance.now() - queued.at > SAMPLE_MS) sampleQueue();
    try {
      findTree();
      if (isKey) fetchKey(wanted);
      else if (job.stride > 0) fetchStripe(wanted, job);
      else leavesLeft = fetchRange(wanted, job.leaves);
      fetchValues();
    } catch {
      // If the file is damaged, the read that follows or the scrub reports it.
      commits = undefined;
      runs.length = 0;
    }
    // Some reads are slow only because the thread was preempted. On busy processors that would keep the engine cold, and them busy.
    const wasSlow = isMostlySlow() && counters.hasReadFromDevice();
    // The same wait would look like a stall of the disk, and start ever more threads.
    const diskMs = readMs > LONG_MS ? Math.max(0, readMs - sampleQueue()) : readMs;
    slots.finish(slot, { wasSlow, readUs: 1000 * diskMs, leavesRead, leavesLeft });
    gatheredMs = (gatheredMs ?? 0) + readMs;
    const enoughMs = GATHER_MS + GATHER_MS_PER_JOB * slots.waiting();
    if (gatheredMs >= enoughMs || slots.threads() > GATHERING_THREADS) tell();
  };

  slots.join();
  parentPort.postMessage('ready');
  for (;;) {
    for (let slot = slots.take(); slot !== undefined; slot = slots.take()) work(slot);
    tell();
    slots.sleep(workerData.thread);
  }
}
