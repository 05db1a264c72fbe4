import { createRequire } from 'node:module';
import { platform } from 'node:os';
import type * as Koffi from 'koffi';
import { clearInterval, setInterval } from '../timers/index.ts';

/**
 * A full garbage collection frees some 60 MiB of buffers, about once a minute under a moderate load. The interval must be much
 * shorter, or that memory is in use again before it is returned. A call takes some milliseconds, and the pages that are needed again
 * must be faulted in.
 */
const TRIM_INTERVAL_MS = 5_000;

/**
 * Regularly returns the free memory of the C library's heap to the system. Buffers live on that heap, and glibc shrinks it only from
 * the top. A node would otherwise keep the peak of a snapshot or an overload for ever, at the expense of the page cache.
 */
export function trimHeapRegularly(koffi: string | undefined): void {
  let trim: (() => void) | undefined;
  const timer = setInterval(() => {
    // The library is loaded this late so that it does not delay the start.
    trim ??= heapTrimmer(koffi);
    if (trim) trim();
    else clearInterval(timer);
  }, TRIM_INTERVAL_MS).unref();
}

/** Returns a function that calls malloc_trim(3). Returns undefined without glibc, or without the optional package koffi. */
function heapTrimmer(koffi: string | undefined): (() => void) | undefined {
  if (platform() !== 'linux' || !koffi) return undefined;
  try {
    const { load } = createRequire(koffi)(koffi) as typeof Koffi;
    const mallocTrim = load(null).func('int malloc_trim(size_t)');
    return () => void mallocTrim(0);
  } catch {
    return undefined;
  }
}
