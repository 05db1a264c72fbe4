import { readdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { getPriority, setPriority } from 'node:os';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import type * as Crc32 from '@node-rs/crc32';
import { useNativeCrc32c } from '../../base/bytes/index.ts';
import { trimHeapRegularly } from './allocator.ts';
import { pathOfKoffi } from './koffi.ts';
import { availableResources } from './resources.ts';

const HELPER_NICENESS = 5;
type Flag = readonly [flag: string, given: RegExp];
const FLAGS: readonly Flag[] = [
  // V8 lets the heap grow by a factor between 1.1 and 4 between full collections, but it also counts buffers against the limit. A node has a
  // small heap and many short-lived buffers, so that it would run a full collection twice a second, in a tenth of its processor time.
  ['--heap-growing-percent=200', /heap.growing.percent/],
  // So little survives a young collection that waking other threads, and waiting for them on busy processors, takes longer than the work.
  ['--no-parallel-scavenge', /parallel.scavenge/],
];
/**
 * A request passes through hundreds of small functions, many of which run once for a batch. By default they would stay unoptimised for
 * minutes. A node for tests ends before the compiler's extra work has paid off.
 */
const LONG_RUN_FLAGS: readonly Flag[] = [
  ['--invocation-count-for-maglev=100', /invocation.count.for.maglev(?![-_])/],
  ['--invocation-count-for-turbofan=600', /invocation.count.for.turbofan/],
];

/** The largest value of a flag. As milliseconds, it is 25 days. */
const NEVER = 2 ** 31 - 1;
/**
 * Optimised code refers to the hidden classes of the objects that it handles, and is discarded when one of them is collected. Between two
 * requests, most classes of a request have no instance. V8 usually keeps such classes, but not in the collections of its memory reducer, which
 * runs when a process has been quiet for some seconds. The next requests would then take several times as long, until all is compiled again.
 *
 * These flags only move thresholds, so they may be set at any time. `--no-memory-reducer` has no effect once V8 runs, and
 * `--memory-reducer-gc-count=0` crashes a process whose reducer has just begun.
 */
const WARM_FLAGS: readonly Flag[] = [
  [`--memory-reducer-delay-ms=${NEVER}`, /memory.reducer/],
  [`--gc-memory-reducer-start-delay-ms=${NEVER}`, /memory.reducer/],
  [`--retain-maps-for-n-gc=${NEVER >> 1}`, /retain.maps/],
  // A function that no request has needed for six collections would lose its bytecode, and all that V8 has learnt about it.
  [`--bytecode-old-age=${NEVER}`, /bytecode.old.age/],
];

/** Lets all threads of the process keep their compiled code through pauses. A library must leave this to its host. */
export function stayWarm(): void {
  setFlags(WARM_FLAGS);
}

/** Must be called before a node starts in a process of its own, so that its recovery gains, too. */
export function prepareRuntime(cores = availableResources().cores): void {
  if (cores === 1 && !isGiven(/concurrent.marking(?![-_])/)) markOnMainThread();
  stayWarm();
  // The first buffer that goes to another thread makes V8 discard all optimised code that reads bytes. Now there is none yet.
  const buffer = new ArrayBuffer(1);
  structuredClone(buffer, { transfer: [buffer] });
  useNativeCrc32c(nativeChecksums()?.crc32c);
}

/**
 * V8 marks the heap on four other threads. With a single core, they take their time from the event loop, which then runs at a fifth of its
 * speed: for long enough to cause an election in an overload (H6). V8 would lose track of these threads if the flag changed while
 * it marks. Therefore no worker thread may run yet, and a full collection ends the marking of this thread.
 */
function markOnMainThread(): void {
  setFlagsFromString('--expose-gc');
  (runInNewContext('gc') as () => void)();
  setFlagsFromString('--no-concurrent-marking');
}

/** Flags that the operator has given stay in force. */
function setFlags(flags: readonly Flag[]): void {
  for (const [flag, given] of flags) if (!isGiven(given)) setFlagsFromString(flag);
}

function isGiven(flag: RegExp): boolean {
  return flag.test([...process.execArgv, process.env['NODE_OPTIONS'] ?? ''].join(' '));
}

/**
 * Tunes V8 and the allocator for a process that is nothing but a node. Flags that the operator has given stay in force. It must be
 * called after the start, since V8 does not use its cache of compiled code once a flag has changed.
 */
export function tuneRuntime({ isForTests = false } = {}): void {
  setFlags(isForTests ? FLAGS : [...FLAGS, ...LONG_RUN_FLAGS]);
  trimHeapRegularly(pathOfKoffi());
  if (process.platform === 'linux') lowerHelperThreads();
}

/**
 * While V8's four helpers mark the heap, they would take most of the event loop's core for some 30 ms. They are lowered only a little, since
 * the pause of a collection waits for them.
 */
function lowerHelperThreads(): void {
  try {
    for (const thread of readdirSync('/proc/self/task'))
      if (readFileSync(`/proc/self/task/${thread}/comm`, 'utf8').includes('V8Worker'))
        setPriority(Number(thread), Math.min(19, getPriority() + HELPER_NICENESS));
  } catch {
    // The system does not show or change them, or one has just ended.
  }
}

/** Undefined if the library has no binary for this platform. Checksums are then the same, and take longer. */
export function nativeChecksums(): typeof Crc32 | undefined {
  try {
    return createRequire(import.meta.url)('@node-rs/crc32') as typeof Crc32;
  } catch {
    return undefined;
  }
}
