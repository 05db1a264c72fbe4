import { closeSync, constants, openSync, readSync } from 'node:fs';

/**
 * A file for reads that bypass the page cache. They evict nothing, and they see what is on the disk. Where the system has no such reads,
 * they are ordinary ones.
 */
export class DirectFile {
  readonly #path: string;
  readonly #buffers: Buffer[] = [];
  #aligned = allocate(0);
  #fd: number;
  #isDirect = constants.O_DIRECT !== undefined;

  constructor(path: string) {
    this.#path = path;
    try {
      this.#fd = openSync(path, constants.O_RDONLY | (constants.O_DIRECT ?? 0));
    } catch (error) {
      if (!isRefused(error)) throw error;
      this.#fd = openSync(path, 'r');
      this.#isDirect = false;
    }
  }

  /**
   * Reads whole pages, or fewer bytes at the end of the file. The memory is reused by the next read with the same `slot`. Throws the
   * errors of the system.
   */
  read(slot: number, position: number, length: number): Buffer {
    let buffer = this.#buffers[slot];
    if (!buffer || buffer.length < length) {
      buffer = Buffer.allocUnsafeSlow(length);
      this.#buffers[slot] = buffer;
    }
    if (this.#aligned.length < length) this.#aligned = allocate(length);
    try {
      let at = 0;
      while (at < length) {
        const bytes = readSync(this.#fd, this.#aligned, at, length - at, position + at);
        if (bytes === 0) break;
        at += bytes;
      }
      this.#aligned.copy(buffer, 0, 0, at);
      return buffer.subarray(0, at);
    } catch (error) {
      if (!this.#isDirect || !isRefused(error)) throw error;
      const ordinary = openSync(this.#path, 'r');
      closeSync(this.#fd);
      this.#fd = ordinary;
      this.#isDirect = false;
      return this.read(slot, position, length);
    }
  }

  close(): void {
    closeSync(this.#fd);
  }
}

function isRefused(error: unknown): boolean {
  return (error as NodeJS.ErrnoException).code === 'EINVAL';
}

/**
 * O_DIRECT needs aligned memory. A buffer that can be resized begins at a page of memory. What is read is copied out of it: V8 does not
 * optimise the accesses of a function that has once seen such a buffer, so that every checksum of the thread would take ten times as long.
 */
function allocate(length: number): Buffer {
  const Resizable = ArrayBuffer as new (length: number, options: object) => ArrayBuffer;
  return Buffer.from(new Resizable(length, { maxByteLength: length }), 0, length);
}
