import { openSync, readSync } from 'node:fs';
import { performance } from 'node:perf_hooks';
import { PAGE_BYTES } from './page-format.ts';

/** Reading a counter costs as much as a job, so that one check of the device holds for up to this many jobs. */
const TRUSTED_MAX = 16;
/** The wait for a processor is known to within this time, since asking for it before each job would cost too much. */
const SAMPLE_MS = 10;
const READ_BYTES = /read_bytes: (\d+)/;
const QUEUED_NS = /^\d+ (\d+)/;

/**
 * Distinguishes a slow disk from busy processors, by what Linux counts for the calling thread; see proc_pid_io(5) and the kernel's
 * sched-stats. On other systems, every slow read counts as one of the disk.
 */
export class ThreadCounters {
  // A system that has counted no bytes for the whole process does not count them.
  readonly #readBytes = counter('/proc/self/io', READ_BYTES)?.()
    ? counter('/proc/thread-self/io', READ_BYTES)
    : undefined;
  readonly #queuedNs = counter('/proc/thread-self/schedstat', QUEUED_NS);
  #bytes = 0;
  #trusted = 0;
  #queuedMs = 0;
  #sampledAt = Number.NEGATIVE_INFINITY;

  /** Whether the thread has read from a device since the last call. */
  hasReadFromDevice(): boolean {
    if (!this.#readBytes || this.#trusted-- > 0) return true;
    const before = this.#bytes;
    this.#bytes = this.#readBytes();
    this.#trusted = Math.min(TRUSTED_MAX, Math.floor((this.#bytes - before) / PAGE_BYTES));
    return this.#bytes > before;
  }

  /** Returns for how many milliseconds the thread has waited for a processor since the last sample. */
  sampleQueue(): number {
    const before = this.#queuedMs;
    this.#queuedMs = (this.#queuedNs?.() ?? 0) / 1e6;
    this.#sampledAt = performance.now();
    return this.#queuedMs - before;
  }

  /** A clock in milliseconds that advances only while the thread neither runs nor waits for a processor. */
  blockedMs(): number {
    const { user, system } = process.threadCpuUsage();
    return performance.now() - (user + system) / 1e3 - (this.#queuedNs?.() ?? 0) / 1e6;
  }

  /** Takes a sample unless there is a recent one. */
  refreshSample(now: number): void {
    if (now - this.#sampledAt > SAMPLE_MS) this.sampleQueue();
  }
}

/** Returns a function that reads a counter, or undefined if there is no such file. The file is closed when the thread exits. */
function counter(path: string, pattern: RegExp): (() => number) | undefined {
  const text = Buffer.allocUnsafeSlow(512);
  try {
    const fd = openSync(path, 'r');
    const read = () => {
      const length = readSync(fd, text, 0, text.length, 0);
      return Number(pattern.exec(text.toString('latin1', 0, length))?.[1] ?? 0);
    };
    read();
    return read;
  } catch {
    return undefined;
  }
}
