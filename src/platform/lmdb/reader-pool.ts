import type { Worker } from 'node:worker_threads';
import { InvariantError } from '../../base/invariant/index.ts';
import { FETCHES_MAX, type Wanted, type WantedRange } from '../../storage/engine/index.ts';
import { clearInterval, performance, setImmediate, setInterval } from '../timers/index.ts';
import { ColdDetector } from './cold-detector.ts';
import { type FetchJob, type FetchResult, FetchSlots, SLOTS } from './fetch-slots.ts';
import { lmdbErrorMessage } from './lmdb-error.ts';
import { ReaderDemand } from './reader-demand.ts';
import { startReaderThread } from './reader-thread.ts';

/** For ranges, and without `nowaitRead`, each thread waits for one read at a time. */
const THREADS_MAX = 16;
const THREAD_BYTES = 8 * 1024 * 1024;
/** The maximum number of threads that help with one range, so that the others remain free for single keys. */
const STRIPES_MAX = 7;
/**
 * The threads exit after being idle for one to two times this long, in milliseconds. The time doubles whenever they have to start
 * again: koffi leaks three memory mappings with each thread, and Linux allows a process only 65 530.
 */
const FIRST_IDLE_MS = 30_000;
const TIMER_MS_MAX = 2 ** 31 - 1;
/** An exit of the process waits at most this many milliseconds for a thread that starts. */
const START_MS_MAX = 2_000;

const NO_RESULT: FetchResult = { wasSlow: false, readUs: 0, leavesRead: 0, leavesLeft: 0 };

interface Job {
  readonly slot: number;
  readonly done: (result: FetchResult) => void;
  result: FetchResult | undefined;
}

/** Threads that share their slots. They are terminated only together, since such a thread may have taken a job. */
interface Workers {
  readonly slots: FetchSlots;
  readonly threads: Worker[];
  readonly free: number[];
  /** In the order of their submission. A Map that changes so often would keep ended requests alive until a full garbage collection. */
  jobs: Job[];
  readonly idleTimer: NodeJS.Timeout;
  readonly demand: ReaderDemand;
  /** Whether the newest thread is starting or retiring. */
  isResizing: boolean;
  /** See `untilStarted`; this is for the newest thread. */
  started: Promise<void>;
  wasUsed: boolean;
}

/**
 * Fetches pages of LMDB's file on threads of its own. The four threads of libuv would be too few, and the log needs them. A node whose
 * data is in memory has none of these threads: they are started one by one while jobs wait for the disk, and retire after the peak.
 */
export class ReaderPool {
  readonly #file: string;
  readonly #notice: (message: string) => void;
  readonly #detector = new ColdDetector();
  #threadsMax: number;
  #workers: Workers | undefined;
  #idleMs = FIRST_IDLE_MS;
  #stripes = 0;
  #ended: Promise<unknown> = Promise.resolve();
  #isClosed = false;
  #wakes = false;
  readonly #wake = () => {
    this.#wakes = false;
    this.#workers?.slots.wake();
  };

  constructor(
    file: string,
    notice: (message: string) => void,
    memoryBytes = Number.POSITIVE_INFINITY,
  ) {
    this.#threadsMax = Math.min(THREADS_MAX, Math.floor(memoryBytes / THREAD_BYTES));
    this.#file = file;
    this.#notice = notice;
  }

  get isCold(): boolean {
    return this.#threadsMax > 0 && this.#detector.isCold;
  }

  /** Must be called after each commit. */
  committed(): void {
    this.#workers?.slots.committed();
  }

  /** See `Engine.fetch`. */
  fetch(wanted: Wanted, done: () => void): void {
    this.#submit({ wanted, leaves: 1, first: 0, stride: 0 }, (result) => {
      this.#detector.fetched(result.wasSlow);
      if (result.leavesLeft === 0 || wanted instanceof Uint8Array) done();
      else this.#fetchRest(wanted, result, done);
    });
  }

  /** Must be called when another file has taken the path, since the threads have the old one open. Resolves when they have closed it. */
  async onReplaced(): Promise<void> {
    const jobs = this.#workers?.jobs ?? [];
    this.#dismiss();
    this.#skip(jobs.map(({ done }) => done));
    await this.#ended;
  }

  /** Fetches that are in flight never complete. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#dismiss();
    await this.#ended;
  }

  /** Most ranges are short or in memory, and one job is enough. The leaves of the others are anywhere in the file, so several threads read them. */
  #fetchRest(wanted: WantedRange, { leavesRead, leavesLeft }: FetchResult, done: () => void): void {
    const all = { wanted, leaves: Number.POSITIVE_INFINITY, first: 0, stride: 0 };
    this.#submit(all, ({ wasSlow }) => {
      this.#detector.fetched(wasSlow);
      done();
    });
    const spare = SLOTS - FETCHES_MAX - this.#stripes;
    // Each stripe walks all branches. One more job than there are threads is enough to show that another thread would help.
    const threads = this.#workers?.threads.length ?? 0;
    const stride = Math.min(STRIPES_MAX, threads, leavesLeft - 1, spare);
    for (let i = 0; i < stride; i++) {
      this.#stripes++;
      this.#submit(
        { wanted, leaves: leavesRead + leavesLeft, first: leavesRead + 1 + i, stride },
        () => this.#stripes--,
      );
    }
  }

  #submit(job: FetchJob, done: (result: FetchResult) => void): void {
    if (this.#isClosed) return;
    if (this.#threadsMax === 0) {
      this.#skip([done]);
      return;
    }
    this.#workers ??= this.#newWorkers();
    const workers = this.#workers;
    const slot = workers.free.pop();
    if (slot === undefined) throw new InvariantError(`more than ${FETCHES_MAX} fetches at a time`);
    workers.wasUsed = true;
    workers.jobs.push({ slot, done, result: undefined });
    workers.slots.submit(slot, job);
    // A thread that is woken may take the processor from this one. That should not happen for each job of a batch.
    if (!this.#wakes) void Promise.resolve().then(this.#wake);
    this.#wakes = true;
    // The process stays alive while it waits for a job.
    if (workers.jobs.length === 1) {
      workers.threads[0]?.ref();
      workers.demand.resume(performance.now());
    }
    if (workers.threads.length === 0) this.#addThread(workers);
  }

  #newWorkers(): Workers {
    const slots = new FetchSlots();
    const idleTimer = setInterval(() => {
      if (!workers.wasUsed && workers.jobs.length === 0) this.#dismiss();
      workers.wasUsed = false;
    }, this.#idleMs).unref();
    this.#idleMs = Math.min(2 * this.#idleMs, TIMER_MS_MAX);
    const workers: Workers = {
      slots,
      threads: [],
      free: Array.from({ length: SLOTS }, (_, i) => SLOTS - 1 - i),
      jobs: [],
      idleTimer,
      demand: new ReaderDemand(),
      isResizing: false,
      started: Promise.resolve(),
      wasUsed: true,
    };
    return workers;
  }

  #addThread(workers: Workers): void {
    workers.isResizing = true;
    let thread: Worker;
    try {
      thread = startReaderThread(this.#file, workers.slots.memory, workers.threads.length);
    } catch (error) {
      this.#onError(workers, error);
      return;
    }
    workers.started = untilStarted(thread, workers.slots, workers.threads.length);
    thread.on('error', (error) => this.#onError(workers, error));
    thread.on('message', (message: 'ready' | 'done') => {
      if (workers !== this.#workers) return;
      if (message === 'done') this.#collect(workers);
      else workers.isResizing = false;
    });
    if (workers.threads.push(thread) > 1) thread.unref();
  }

  #retireThread(workers: Workers): void {
    const { slots, threads } = workers;
    workers.isResizing = true;
    threads.at(-1)?.once('exit', () => {
      threads.pop();
      workers.isResizing = false;
    });
    slots.retire(threads.length - 1);
  }

  #collect(workers: Workers): void {
    const { slots, jobs, free, threads, demand } = workers;
    slots.listen();
    workers.jobs = [];
    for (const job of jobs) {
      job.result = slots.result(job.slot);
      if (job.result) free.push(job.slot);
      else workers.jobs.push(job);
      if (job.result?.wasSlow && job.result.readUs > 0) demand.count(job.result.readUs / 1000);
    }
    if (workers.jobs.length === 0) threads[0]?.unref();
    const now = performance.now();
    const needsMore = demand.exceeds(threads.length, jobs.length, now);
    if (!workers.isResizing) {
      if (needsMore && threads.length < this.#threadsMax) this.#addThread(workers);
      else if (demand.takeSurplus(threads.length, now)) this.#retireThread(workers);
    }
    // The callbacks come last, since they submit further jobs.
    for (const { done, result } of jobs) if (result) done(result);
  }

  /** The system may allow no more threads or files. The node continues with fewer, and without any if need be. */
  #onError(workers: Workers, error: unknown): void {
    if (workers !== this.#workers) return;
    this.#threadsMax = workers.threads.length >> 1;
    this.#notice(
      `${this.#threadsMax} threads are left to read ${this.#file}: ${lmdbErrorMessage(error)}`,
    );
    this.#dismiss();
    this.#skip(workers.jobs.map(({ done }) => done));
  }

  #skip(jobs: readonly ((result: FetchResult) => void)[]): void {
    setImmediate(() => {
      for (const done of jobs) if (!this.#isClosed) done(NO_RESULT);
    });
  }

  #dismiss(): void {
    const workers = this.#workers;
    if (!workers) return;
    this.#workers = undefined;
    clearInterval(workers.idleTimer);
    workers.threads.at(-1)?.ref();
    const ends = workers.threads.map((thread) => workers.started.then(() => thread.terminate()));
    this.#ended = Promise.all([this.#ended, ...ends]).then(() => {});
  }
}

/** The waits for the starting threads of all engines in the process. They share a listener, since Node.js warns of more than ten. */
const starts = new Set<() => void>();

function awaitStarts(): void {
  for (const awaitStart of starts) awaitStart();
}

/** Resolves when the thread may be terminated. That would abort the process while it loads koffi, so an exit waits for this, too. */
async function untilStarted(thread: Worker, slots: FetchSlots, number: number): Promise<void> {
  const awaitStart = () => slots.awaitJoin(number, START_MS_MAX);
  if (starts.add(awaitStart).size === 1) process.on('exit', awaitStarts);
  await new Promise((resolve) => thread.once('message', resolve).once('exit', resolve));
  starts.delete(awaitStart);
  if (starts.size === 0) process.off('exit', awaitStarts);
}
