import { InvariantError } from '../invariant/index.ts';
import { DiskError, type Random } from '../ports/index.ts';
import type { SegmentName } from './format.ts';
import type { OpenSegment, SegmentFiles } from './segments.ts';

export interface SupplyOptions {
  readonly files: SegmentFiles;
  readonly segmentBytes: number;
  readonly random: Random | undefined;
}

/**
 * The number of old segments that are kept for reuse. A segment is usually released before the spare one is taken. If it were
 * deleted then, each segment would be a new file, and writing its zeros costs as much as writing the log.
 */
const SPARES_MAX = 2;

/**
 * Keeps a spare segment ready, so that the log can continue in it without delay. It is an old segment that is reused, or a new
 * file. Generations increase by one without a gap, so that a missing file is noticed. Therefore, a generation is only used up when
 * its file exists.
 */
export class SegmentSupply {
  readonly #options: SupplyOptions;
  #nextGeneration: number;
  /** In the order in which they are taken. */
  readonly #spares: OpenSegment[];
  #isDiskFull = false;
  #looking = false;

  /** `generation` is that of the next segment. */
  constructor(options: SupplyOptions, generation: number, spare: OpenSegment | undefined) {
    this.#options = options;
    this.#nextGeneration = generation;
    this.#spares = spare ? [spare] : [];
  }

  get hasSpare(): boolean {
    return this.#spares.length > 0;
  }

  /** Whether the disk had no space for a spare segment. `look` finds out when it has. */
  get isDiskFull(): boolean {
    return this.#isDiskFull;
  }

  take(): OpenSegment {
    const spare = this.#spares.shift();
    if (!spare) throw new InvariantError('no spare segment');
    return spare;
  }

  /**
   * Releases a segment that is not needed any more. It becomes a spare one, so that a full disk needs no new room, or it is
   * deleted. On a tight disk, one spare segment is enough.
   */
  async letGo(name: SegmentName, isDiskTight: boolean): Promise<void> {
    const { files, segmentBytes } = this.#options;
    if (this.#spares.length >= (isDiskTight ? 1 : SPARES_MAX)) return files.remove(name);
    let segment: OpenSegment;
    try {
      segment = await files.recycle(name, this.#newName());
    } catch (error) {
      // On a full disk, even renaming can fail. Deleting the file frees its space.
      if (!isFull(error)) throw error;
      await files.remove(name);
      this.#isDiskFull = false;
      return;
    }
    if (segment.capacity === segmentBytes) {
      await this.#accept(segment);
      return;
    }
    // The first segment is short and is not reused.
    await segment.file.close();
    await files.remove(segment.name);
    this.#isDiskFull = false;
  }

  /** Makes a new file as a spare segment. Takes note if the disk is full. */
  async make(needed: () => boolean, isUrgent: (done: number) => boolean): Promise<void> {
    const { files, segmentBytes } = this.#options;
    try {
      const made = await files.create(this.#newName(), segmentBytes, needed, isUrgent);
      if (made) await this.#accept(made);
    } catch (error) {
      if (!isFull(error)) throw error;
      this.#isDiskFull = true;
    }
  }

  /** Returns whether a disk that was full has free space again. It only asks for the free space and writes nothing. */
  async look(): Promise<boolean> {
    if (this.#looking || !this.#isDiskFull) return false;
    this.#looking = true;
    try {
      const free = await this.#options.files.disk.freeBytes();
      if (free >= this.#options.segmentBytes) this.#isDiskFull = false;
    } finally {
      this.#looking = false;
    }
    return !this.#isDiskFull;
  }

  async close(): Promise<void> {
    for (const { file } of this.#spares) await file.close();
  }

  async #accept(segment: OpenSegment): Promise<void> {
    await this.#options.files.markSpare(segment);
    this.#spares.push(segment);
    this.#isDiskFull = false;
    this.#nextGeneration++;
  }

  #newName(): SegmentName {
    return { generation: this.#nextGeneration, salt: this.#options.random?.uint32() ?? 0 };
  }
}

function isFull(error: unknown): boolean {
  return error instanceof DiskError && error.code === 'full';
}
