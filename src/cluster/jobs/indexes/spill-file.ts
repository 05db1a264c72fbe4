import { Semaphore } from '../../../base/budgets/index.ts';
import { concatBytes, crc32c, readU32, writeU32 } from '../../../base/bytes/index.ts';
import { type Disk, DiskError, type DiskFile } from '../../../base/ports/index.ts';
import type { SpillSpace } from '../local-node.ts';

const NAME = 'spill';
/** The share of the free space beyond the reserve that one file may take. What is made of its records needs several times as much. */
const SHARE = 1 / 8;
/** The header of a block has its length and its CRC-32C, each a u32. The checksum begins with the position, to notice misplaced blocks. */
const HEADER_BYTES = 8;

/** All files on a disk have the same name for a moment. */
const NAMING = new WeakMap<Disk, Semaphore>();

export type SpillCalls = Pick<SpillFile, 'hasRoomFor' | 'append' | 'nextBlock'>;

/**
 * A temporary file in the data directory. Its name is removed before the first write, so that the system frees its space when it is closed
 * or the process ends in any way. Nothing is synced. Methods reject with `DiskError`, also if a block is damaged.
 */
export class SpillFile {
  readonly #space: SpillSpace;
  #file: DiskFile | undefined;
  #length = 0;
  /** The runs that are being read, by their beginnings. */
  readonly #readers = new Map<number, AsyncGenerator<Uint8Array, undefined>>();

  constructor(space: SpillSpace) {
    this.#space = space;
  }

  async hasRoomFor(bytes: number): Promise<boolean> {
    const { disk, reserveBytes } = this.#space;
    return this.#length + bytes <= SHARE * ((await disk.freeBytes()) + this.#length - reserveBytes);
  }

  /** Appends blocks, none of which may be empty, and resolves with the new length of the file. One call may be in flight. */
  async append(blocks: readonly Uint8Array[]): Promise<number> {
    this.#file ??= await createNameless(this.#space.disk);
    const pieces: Uint8Array[] = [];
    let at = this.#length;
    for (const block of blocks) {
      const header = new Uint8Array(HEADER_BYTES);
      writeU32(header, 0, block.length);
      writeU32(header, 4, crc32c(block, at >>> 0));
      pieces.push(header, block);
      at += HEADER_BYTES + block.length;
    }
    await this.#file.write(this.#length, concatBytes(pieces));
    this.#length = at;
    return at;
  }

  /** Each call gives the next of the blocks that were appended between two lengths of the file, and at last undefined. */
  async nextBlock(from: number, to: number): Promise<Uint8Array | undefined> {
    const blocks = this.#readers.getOrInsertComputed(from, () => this.#blocks(from, to));
    return (await blocks.next()).value;
  }

  /** Each read also fetches the header of the next block. */
  async *#blocks(from: number, to: number): AsyncGenerator<Uint8Array, undefined> {
    let header = await this.#read(from, HEADER_BYTES);
    for (let at = from + HEADER_BYTES; at < to; ) {
      const length = readU32(header, 0);
      if (length === 0 || at + length > to) throw damaged(at);
      const bytes = await this.#read(at, Math.min(length + HEADER_BYTES, to - at));
      const block = bytes.subarray(0, length);
      if (crc32c(block, (at - HEADER_BYTES) >>> 0) !== readU32(header, 4)) throw damaged(at);
      header = bytes.subarray(length);
      at += length + HEADER_BYTES;
      yield block;
    }
  }

  /** Frees the space on the disk. */
  async close(): Promise<void> {
    const file = this.#file;
    this.#file = undefined;
    // The descriptor is released even if the call fails, and the content is no longer needed.
    await file?.close().catch((error: unknown) => {
      if (!(error instanceof DiskError)) throw error;
    });
  }

  async #read(position: number, length: number): Promise<Uint8Array> {
    const bytes = await this.#file?.read(position, length);
    if (bytes?.length !== length) throw damaged(position);
    return bytes;
  }
}

function createNameless(disk: Disk): Promise<DiskFile> {
  const naming = NAMING.getOrInsertComputed(disk, () => new Semaphore(1));
  return naming.run(async () => {
    // A crash within this function leaves an empty file.
    await disk.remove(NAME);
    const file = await disk.open(NAME, { create: true });
    try {
      await disk.remove(NAME);
    } catch (error) {
      await file.close();
      throw error;
    }
    return file;
  });
}

function damaged(position: number): DiskError {
  return new DiskError('failed', `${NAME}: the block at ${position} is damaged`);
}
