import { DiskError, type DiskFile } from '../../base/ports/index.ts';

/** The alignment that every device accepts with O_DIRECT. */
const BLOCK_BYTES = 4096;

/** A buffer that can be resized begins at a page of memory. */
const Resizable = ArrayBuffer as new (length: number, options: object) => ArrayBuffer;

/** Writes whole blocks through `direct`, which is the same file opened with O_DIRECT, unless the file system refuses that. */
export function uncached(file: DiskFile, direct: DiskFile): DiskFile {
  let aligned = new Uint8Array(0);
  let isRefused = false;
  return {
    async write(position, bytes) {
      const { length } = bytes;
      if (isRefused || position % BLOCK_BYTES !== 0 || length % BLOCK_BYTES !== 0)
        return file.write(position, bytes);
      if (aligned.length < length)
        aligned = new Uint8Array(new Resizable(length, { maxByteLength: length }), 0, length);
      aligned.set(bytes);
      try {
        await direct.write(position, aligned.subarray(0, length));
      } catch (error) {
        isRefused = error instanceof DiskError && error.message.endsWith('EINVAL');
        if (!isRefused) throw error;
        await file.write(position, bytes);
      }
    },
    read: (position, length, into) => file.read(position, length, into),
    sync: () => file.sync(),
    truncate: (length) => file.truncate(length),
    size: () => file.size(),
    async close() {
      await Promise.all([direct.close(), file.close()]);
    },
  };
}
