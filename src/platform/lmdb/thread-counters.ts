import type * as Fs from 'node:fs';

/**
 * Tells a slow disk from busy processors, by what Linux counts for the calling thread; see proc_pid_io(5) and the kernel's sched-stats. On
 * other systems, every slow read counts as one of the disk. It runs in threads, so that it must not refer to anything outside.
 */
export function threadCounters(fs: typeof Fs, pageBytes: number) {
  /** Reading a counter costs as much as a job, so that one check of the device holds for up to so many jobs. */
  const TRUSTED_MAX = 16;
  const READ_BYTES = /read_bytes: (\d+)/;
  const QUEUED_NS = /^\d+ (\d+)/;
  const text = Buffer.allocUnsafeSlow(512);

  /** Returns a function that reads a counter, or undefined if there is no such file. The file is closed when the thread ends. */
  const counter = (path: string, pattern: RegExp): (() => number) | undefined => {
    try {
      const fd = fs.openSync(path, 'r');
      const read = () => {
        const length = fs.readSync(fd, text, 0, text.length, 0);
        return Number(pattern.exec(text.toString('latin1', 0, length))?.[1] ?? 0);
      };
      read();
      return read;
    } catch {
      return undefined;
    }
  };

  // A system that has counted no bytes for the whole process does not count them.
  const countsBytes = (counter('/proc/self/io', READ_BYTES)?.() ?? 0) > 0;
  const readBytes = countsBytes ? counter('/proc/thread-self/io', READ_BYTES) : undefined;
  const queuedNs = counter('/proc/thread-self/schedstat', QUEUED_NS);
  let bytes = 0;
  let trusted = 0;

  return {
    /** Whether the thread has read from a device since the last call. */
    hasReadFromDevice: (): boolean => {
      if (!readBytes || trusted-- > 0) return true;
      const before = bytes;
      bytes = readBytes();
      trusted = Math.min(TRUSTED_MAX, Math.floor((bytes - before) / pageBytes));
      return bytes > before;
    },

    /** For how long the thread has waited for a processor since its start, in milliseconds. */
    queuedMs: (): number => (queuedNs?.() ?? 0) / 1e6,
  };
}
