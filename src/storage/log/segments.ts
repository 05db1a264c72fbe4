import { type Disk, DiskError, type DiskFile } from '../../base/ports/index.ts';
import { type SegmentName, segmentFile, segmentSeed, spareMark } from './format.ts';

/** A segment that is open for writing. */
export interface OpenSegment {
  readonly name: SegmentName;
  readonly seed: number;
  readonly file: DiskFile;
  /** The length of the file in bytes. It does not change, so that writes change no metadata. */
  readonly capacity: number;
}

/**
 * New files are filled in slices of this length, in bytes, and each slice is durable before the next one. This delays writes to the
 * log by a tenth of a millisecond for half a second. With slices of a megabyte, the delay was three milliseconds.
 */
const SLICE_BYTES = 64 * 1024;
/** A busy node writes only one slice for each batch, so that slices have to be larger than batches for the file to be ready in time. */
const URGENT_SLICE_BYTES = 4 * 1024 * 1024;

/** Creates, reuses and deletes segment files. All changes are durable. */
export class SegmentFiles {
  readonly disk: Disk;
  readonly directory: string;
  readonly #isSparse: boolean;

  constructor(disk: Disk, directory: string, isSparse = false) {
    this.disk = disk;
    this.directory = directory;
    this.#isSparse = isSparse;
  }

  path(name: SegmentName): string {
    return `${this.directory}/${segmentFile(name)}`;
  }

  async open(name: SegmentName): Promise<OpenSegment> {
    const file = await this.disk.open(this.path(name), { durableWrites: true });
    return { name, seed: segmentSeed(name), file, capacity: await file.size() };
  }

  /** Makes the content of a file durable, since the data of an earlier process may only be in the operating system's cache. */
  async sync(name: SegmentName): Promise<void> {
    const file = await this.disk.open(this.path(name));
    await file.sync();
    await file.close();
    await this.disk.syncDirectory(this.directory);
  }

  /**
   * Creates a file full of zeros. If the disk is full, it deletes the file and rejects. If `needed` returns false meanwhile, it
   * deletes the file and returns undefined. `isUrgent` gets the part of the file that is done, from 0 to 1.
   */
  async create(
    name: SegmentName,
    capacity: number,
    needed: () => boolean,
    isUrgent: (done: number) => boolean = () => false,
  ): Promise<OpenSegment | undefined> {
    // Linux would cache the zeros in pieces of up to megabytes, and go through a whole piece for each batch.
    const options = { create: true, durableWrites: true, uncached: true };
    const file = await this.disk.open(this.path(name), options);
    try {
      const zeros = new Uint8Array(Math.min(URGENT_SLICE_BYTES, capacity));
      if (this.#isSparse) await file.truncate(capacity);
      for (let at = this.#isSparse ? capacity : 0; at < capacity; ) {
        const length = Math.min(
          isUrgent(at / capacity) ? URGENT_SLICE_BYTES : SLICE_BYTES,
          capacity - at,
        );
        await file.write(at, zeros.subarray(0, length));
        at += length;
        if (needed()) continue;
        await file.close();
        await this.remove(name);
        return undefined;
      }
      await file.sync();
    } catch (error) {
      await file.close();
      await this.remove(name);
      throw error;
    }
    await file.close();
    await this.disk.syncDirectory(this.directory);
    return this.open(name);
  }

  /** Marks a segment without batches as such. A file system that never writes in place may have no room for that. */
  async markSpare({ name, file }: OpenSegment): Promise<void> {
    try {
      await file.write(0, spareMark(name));
    } catch (error) {
      if (!(error instanceof DiskError && error.code === 'full')) throw error;
    }
  }

  /** Gives a segment that is not needed any more a new name, which makes its content invalid. */
  async recycle(from: SegmentName, to: SegmentName): Promise<OpenSegment> {
    await this.disk.rename(this.path(from), this.path(to));
    await this.disk.syncDirectory(this.directory);
    return this.open(to);
  }

  /**
   * Deletes a segment. This is durable when it resolves, so that a crash cannot bring this segment back after a later one was
   * deleted.
   */
  async remove(name: SegmentName): Promise<void> {
    await this.disk.remove(this.path(name));
    await this.disk.syncDirectory(this.directory);
  }
}
