import { createRequire } from 'node:module';
import { setFlagsFromString } from 'node:v8';
import type * as Crc32 from '@node-rs/crc32';
import { useNativeCrc32c } from '../../base/bytes/index.ts';
import { clearInterval, setInterval } from '../timers/index.ts';

const FLAGS: readonly (readonly [flag: string, given: RegExp])[] = [
  // V8 lets the heap grow by a factor between 1.1 and 4 between full collections, but it also counts buffers against the limit. A node has a
  // small heap and many short-lived buffers, so that it would run a full collection twice a second, in a tenth of its processor time.
  ['--heap-growing-percent=200', /heap.growing.percent/],
  // So little survives a young collection that waking other threads, and waiting for them on busy processors, takes longer than the work.
  ['--no-parallel-scavenge', /parallel.scavenge/],
];

/**
 * A replay calls hundreds of functions some thousand times each. Node.js 20 would spend a fifth of a restart on optimising them, and discard
 * much of the result when the first clients come. Meanwhile it therefore optimises only what runs far more often. Later versions have a
 * cheaper compiler for such code, and lack these flags.
 */
const REPLAY_FLAGS: readonly (readonly [name: string, meanwhile: number, usual: number])[] = [
  ['--ticks-before-optimization', 40, 3],
  ['--max-bytecode-size-for-early-opt', 0, 81],
];
const REPLAY_POLL_MS = 100;
/** A replay may begin only after an election, or pause for a flush. It is over when so many polls in a row have not seen it. */
const QUIET_POLLS = 30;

/** Must be called before a node starts in a process of its own, so that its recovery gains, too. */
export function prepareRuntime(): void {
  // The first buffer that goes to another thread makes V8 discard all optimised code that reads bytes. Now there is none yet.
  const buffer = new ArrayBuffer(1);
  structuredClone(buffer, { transfer: [buffer] });
  useNativeCrc32c(nativeCrc32c());
}

/**
 * Tunes V8 for a process that is nothing but a node. Flags that the operator has given stay in force. It must be called after the start,
 * since V8 does not use its cache of compiled code once a flag has changed.
 */
export function tuneRuntime(node: { readonly isReplaying: boolean }): void {
  const options = [...process.execArgv, process.env['NODE_OPTIONS'] ?? ''].join(' ');
  for (const [flag, given] of FLAGS) if (!given.test(options)) setFlagsFromString(flag);
  if (!process.versions.node.startsWith('20.')) return;
  const flags = REPLAY_FLAGS.filter(([name]) => !options.replaceAll('_', '-').includes(name));
  let areSet = false;
  let quiet = 0;
  const poll = () => {
    const { isReplaying } = node;
    quiet = isReplaying ? 0 : quiet + 1;
    if (quiet === QUIET_POLLS) clearInterval(timer);
    if (isReplaying === areSet) return;
    areSet = isReplaying;
    for (const [name, meanwhile, usual] of flags) {
      setFlagsFromString(`${name}=${isReplaying ? meanwhile : usual}`);
    }
  };
  const timer = setInterval(poll, REPLAY_POLL_MS).unref();
  poll();
}

/** Undefined if the library has no binary for this platform. Checksums are then the same, and take longer. */
export function nativeCrc32c(): typeof Crc32.crc32c | undefined {
  try {
    return (createRequire(import.meta.url)('@node-rs/crc32') as typeof Crc32).crc32c;
  } catch {
    return undefined;
  }
}
