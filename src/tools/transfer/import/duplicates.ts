import { mix128, state128 } from '../../../base/bytes/index.ts';
import { Scratch } from '../files.ts';

/** One partition is in memory at a time, which takes about 40 MB for a hundred million rows. */
const PARTITIONS = 256;
const HASH_BYTES = 16;
/** The hash of the key, and then row, line and file. */
const RECORD_BYTES = HASH_BYTES + 6 + 6 + 4;
const BLOCK_BYTES = 512 * RECORD_BYTES;

export interface RowLocation {
  /** Counted from 0 through all files. */
  readonly row: number;
  readonly line: number;
  readonly file: number;
}

interface Partition {
  readonly block: Buffer;
  used: number;
  /** The positions of its full blocks in the temporary file. */
  readonly written: number[];
}

/** Finds the rows that have the same key, by hashes of 128 bits that are partitioned into a temporary file. */
export class Duplicates {
  readonly #partitions: Partition[] = [];
  #scratch: Scratch | undefined;

  /** Rows must be added in order, and one at a time. */
  async add(key: string, { row, line, file }: RowLocation): Promise<void> {
    const hash = state128();
    mix128(hash, Buffer.from(key));
    const index = (hash[0] as number) % PARTITIONS;
    this.#partitions[index] ??= { block: Buffer.alloc(BLOCK_BYTES), used: 0, written: [] };
    const partition = this.#partitions[index];
    const { block } = partition;
    let at = partition.used;
    for (const word of hash) at = block.writeUInt32LE(word, at);
    partition.used = block.writeUInt32LE(
      file,
      block.writeUIntLE(line, block.writeUIntLE(row, at, 6), 6),
    );
    if (partition.used < BLOCK_BYTES) return;
    this.#scratch ??= await Scratch.create();
    partition.written.push(await this.#scratch.append(block));
    partition.used = 0;
  }

  /** Each row whose key an earlier row has, with the last such row. The order is that of the rows only for each key. */
  async *pairs(): AsyncGenerator<{ readonly earlier: RowLocation; readonly later: RowLocation }> {
    for (const partition of Object.values(this.#partitions)) {
      const seen = new Map<string, RowLocation>();
      for await (const block of this.#blocksOf(partition)) {
        for (let at = 0; at < block.length; at += RECORD_BYTES) {
          const hash = block.toString('latin1', at, at + HASH_BYTES);
          const later = {
            row: block.readUIntLE(at + HASH_BYTES, 6),
            line: block.readUIntLE(at + HASH_BYTES + 6, 6),
            file: block.readUInt32LE(at + HASH_BYTES + 12),
          };
          const earlier = seen.get(hash);
          seen.set(hash, later);
          if (earlier) yield { earlier, later };
        }
      }
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#scratch?.close();
  }

  async *#blocksOf({ written, block, used }: Partition): AsyncGenerator<Buffer> {
    for (const position of written)
      yield await (this.#scratch as Scratch).read(position, BLOCK_BYTES);
    yield block.subarray(0, used);
  }
}

/** A set of the numbers of rows, with one bit for each. */
export class RowSet {
  readonly #bits: Uint8Array;

  constructor(rows: number) {
    this.#bits = new Uint8Array(Math.ceil(rows / 8));
  }

  add(row: number): void {
    const at = Math.floor(row / 8);
    this.#bits[at] = (this.#bits[at] ?? 0) | (1 << (row % 8));
  }

  has(row: number): boolean {
    return (((this.#bits[Math.floor(row / 8)] ?? 0) >> (row % 8)) & 1) === 1;
  }
}
