import type * as Fs from 'node:fs';

export interface DirectFile {
  /**
   * Reads whole pages, or fewer bytes at the end of the file. The memory is used again by the next read with the same `slot`. Throws the
   * errors of the system.
   */
  read(slot: number, position: number, length: number): Buffer;
  close(): void;
}

/**
 * Opens a file for reads that bypass the page cache. They evict nothing, and they see what is on the disk. Where the system has no such
 * reads, they are ordinary ones. It runs in the writer thread, so that it must not refer to anything outside.
 */
export function directFile(fs: typeof Fs, path: string): DirectFile {
  const buffers: Buffer[] = [];
  const isRefused = (error: unknown) => (error as NodeJS.ErrnoException).code === 'EINVAL';

  /**
   * O_DIRECT needs aligned memory. A buffer that can be resized begins at a page of memory. What is read is copied out of it: V8 does not
   * optimise the accesses of a function that has once seen such a buffer, so that every checksum of the thread would take ten times as long.
   */
  const allocate = (length: number): Buffer => {
    const Resizable = ArrayBuffer as new (length: number, options: object) => ArrayBuffer;
    return Buffer.from(new Resizable(length, { maxByteLength: length }), 0, length);
  };

  let aligned = allocate(0);
  let fd: number;
  let isDirect = fs.constants.O_DIRECT !== undefined;
  try {
    fd = fs.openSync(path, fs.constants.O_RDONLY | (fs.constants.O_DIRECT ?? 0));
  } catch (error) {
    if (!isRefused(error)) throw error;
    fd = fs.openSync(path, 'r');
    isDirect = false;
  }

  const read = (slot: number, position: number, length: number): Buffer => {
    let buffer = buffers[slot];
    if (!buffer || buffer.length < length) {
      buffer = Buffer.allocUnsafeSlow(length);
      buffers[slot] = buffer;
    }
    if (aligned.length < length) aligned = allocate(length);
    try {
      let at = 0;
      while (at < length) {
        const bytes = fs.readSync(fd, aligned, at, length - at, position + at);
        if (bytes === 0) break;
        at += bytes;
      }
      aligned.copy(buffer, 0, 0, at);
      return buffer.subarray(0, at);
    } catch (error) {
      if (!isDirect || !isRefused(error)) throw error;
      const ordinary = fs.openSync(path, 'r');
      fs.closeSync(fd);
      fd = ordinary;
      isDirect = false;
      return read(slot, position, length);
    }
  };

  return { read, close: () => fs.closeSync(fd) };
}
