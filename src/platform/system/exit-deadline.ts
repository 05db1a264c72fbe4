import { createRequire } from 'node:module';
import type * as Koffi from 'koffi';

/** An exit takes milliseconds. This leaves time for a commit on a slow disk, and for writing a profile. */
const EXIT_SECONDS_MAX = 30;

/**
 * Lets the kernel end this process by SIGALRM if its exit hangs. `process.exit` waits for all threads. One of them may be stuck on a
 * disk, and those of V8 can wait for a garbage collection that never comes (nodejs/node#54918). The process would keep its ports and
 * its directory, and no supervisor would restart it. No timer of Node.js runs by then, so this needs the optional package koffi.
 */
export function limitExit(seconds = EXIT_SECONDS_MAX): void {
  process.prependListener('exit', () => {
    try {
      const { load } = createRequire(import.meta.url)('koffi') as typeof Koffi;
      load(null).func('unsigned int alarm(unsigned int)')(seconds);
    } catch {}
  });
}
