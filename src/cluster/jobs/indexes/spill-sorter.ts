import type { SliceLimits } from '../../../base/budgets/index.ts';
import { DiskError } from '../../../base/ports/index.ts';
import type { Caller } from '../../../base/workers/index.ts';
import {
  compareVersions,
  decodeRecords,
  encodeRecords,
  type KeyVersion,
  mergeSorted,
} from '../../backups/index.ts';
import type { SpillCalls } from './spill-file.ts';

/** The most records that are kept as objects. */
const SLICE_RECORDS = 2_000;
/** The numbers of slices that make a run, and of blocks that fit into the same memory. The second is the most runs that are merged. */
const SLICES = 32;
const BLOCKS = 512;
/** The number of blocks in one write. */
const WRITE_BLOCKS = 8;

type Source = AsyncGenerator<readonly KeyVersion[], void>;

/**
 * An external merge sort with a single pass. Records are sorted in slices, which are kept encoded. When these take half of the memory, they
 * are merged into a run in a temporary file. The other half is for one block of each run.
 *
 * The sorter is full when no further run fits into that memory or onto the disk, or the disk fails. Nothing that was added is lost then.
 */
export class SpillSorter {
  /** No more records should be added. */
  isFull = false;
  /** Why the disk took no further run. Undefined if it has taken all. */
  refusal: string | undefined;
  readonly #file: Caller<SpillCalls>;
  readonly #maySpill: boolean;
  readonly #halfBytes: number;
  readonly #runs: { readonly from: number; readonly to: number }[] = [];
  /** The sum of each run's largest block. */
  #blocksBytes = 0;
  #slices: Uint8Array[] = [];
  #slicesBytes = 0;
  #records: KeyVersion[] = [];
  #recordsBytes = 0;

  /** Without `maySpill`, the sorter is full when its memory is. */
  constructor(file: Caller<SpillCalls>, memoryBytes: number, maySpill = true) {
    this.#file = file;
    this.#maySpill = maySpill;
    this.#halfBytes = memoryBytes / 2;
  }

  async add(records: readonly KeyVersion[]): Promise<void> {
    for (const record of records) {
      this.#records.push(record);
      this.#recordsBytes += record.key.length + record.item.length;
      if (this.#records.length === SLICE_RECORDS || SLICES * this.#recordsBytes >= this.#halfBytes)
        this.#endSlice();
    }
    if (this.#slicesBytes < this.#halfBytes) return;
    this.isFull ||= !this.#maySpill;
    if (this.isFull) return;
    try {
      if (await this.#file.call('hasRoomFor', this.#slicesBytes)) await this.#spill();
      else this.refusal = 'the disk has too little free space';
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.refusal = error.message;
    }
    this.isFull = this.refusal !== undefined || this.#blocksBytes >= this.#halfBytes;
  }

  /** All records in their order. Rejects with `DiskError` if a run cannot be read. */
  sorted(nextLimits: () => SliceLimits): Source {
    this.#endSlice();
    const runs = this.#runs.map(({ from, to }) => recordsIn(this.#blocks(from, to)));
    return mergeSorted([...runs, ...this.#sliceSources()], nextLimits);
  }

  async *#blocks(from: number, to: number): AsyncGenerator<Uint8Array, void> {
    const next = () => this.#file.call('nextBlock', from, to);
    for (let block = await next(); block; block = await next()) yield block;
  }

  #endSlice(): void {
    if (this.#records.length === 0) return;
    const slice = encodeRecords(this.#records.sort(compareVersions));
    this.#slices.push(slice);
    this.#slicesBytes += slice.length;
    this.#records = [];
    this.#recordsBytes = 0;
  }

  #sliceSources(): Source[] {
    return this.#slices.map((slice) => recordsIn([slice]));
  }

  /** The slices are kept until the whole run is written. */
  async #spill(): Promise<void> {
    const from = this.#runs.at(-1)?.to ?? 0;
    let to = from;
    const limits = { items: SLICE_RECORDS, bytes: this.#halfBytes / BLOCKS };
    const blocks: Uint8Array[] = [];
    let largest = 0;
    for await (const records of mergeSorted(this.#sliceSources(), () => limits)) {
      const block = encodeRecords(records);
      largest = Math.max(largest, block.length);
      if (blocks.push(block) === WRITE_BLOCKS)
        to = await this.#file.call('append', blocks.splice(0));
    }
    if (blocks.length > 0) to = await this.#file.call('append', blocks);
    this.#runs.push({ from, to });
    this.#blocksBytes += largest;
    this.#slices = [];
    this.#slicesBytes = 0;
  }
}

async function* recordsIn(blocks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>): Source {
  for await (const block of blocks) for (const records of decodeRecords(block)) yield records;
}
