import { setFlagsFromString } from 'node:v8';
import { useNativeCrc32c } from '../../base/bytes/index.ts';
import { setImmediate } from '../timers/index.ts';
import { nativeChecksums } from './runtime.ts';

/**
 * The hooks that a simulator needs from its environment: a call when everything else has run, and a way to run all microtasks within
 * that call. JavaScript has no function for the second. One turn of the event loop per simulated event would take longer than most
 * events do. V8 has a function for this that is meant for its own tests. If it is not available, the simulator uses turns of the
 * event loop.
 */
export function nodeHost(): {
  soon(callback: () => void): void;
  readonly runMicrotasks: (() => void) | undefined;
} {
  useNativeCrc32c(nativeChecksums()?.crc32c);
  return {
    soon: (callback) => void setImmediate(callback),
    runMicrotasks: checkpoint(),
  };
}

function checkpoint(): (() => void) | undefined {
  try {
    // The flag stays on, since V8 discards the bytecode of a function that is not called for a while, and later parses it again.
    setFlagsFromString('--allow-natives-syntax');
    return new Function('%PerformMicrotaskCheckpoint()') as () => void;
  } catch {
    return undefined;
  }
}
