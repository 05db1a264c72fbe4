import type { SliceLimits } from '../../../base/budgets/index.ts';
import type { Caller } from '../../../base/workers/index.ts';
import type { SecondaryIndex } from '../../../state/item/index.ts';
import { decodeRawItems, entriesOfItems } from '../../../state/store/index.ts';
import { encodeRecords } from '../../backups/index.ts';
import { recordOf } from './entry-record.ts';
import type { SpillCalls } from './spill-file.ts';
import { SpillSorter } from './spill-sorter.ts';

/** The number of items in a slice and of their entries, and the state of the sorter after them. */
export interface SliceResult extends Pick<SpillSorter, 'isFull' | 'refusal'> {
  readonly items: number;
  readonly entries: number;
}

export interface EntrySorter {
  add(index: SecondaryIndex, part: number, slice: Uint8Array): Promise<SliceResult>;
  /** The next records in their order, encoded. There are none at the end. Nothing may be added any more. */
  next(limits: SliceLimits): Promise<Uint8Array>;
}

/** Derives the entries of a new index from items, and sorts them. */
export function sortRoutine(
  { memoryBytes, maySpill }: { readonly memoryBytes: number; readonly maySpill: boolean },
  file: Caller<SpillCalls>,
): EntrySorter {
  const sorter = new SpillSorter(file, memoryBytes, maySpill);
  let batches: ReturnType<SpillSorter['sorted']> | undefined;
  let wanted: SliceLimits;
  return {
    async add(index, part, slice) {
      const items = decodeRawItems(slice);
      const records = entriesOfItems(index, items).map((entry) => recordOf(entry, part));
      await sorter.add(records);
      const { isFull, refusal } = sorter;
      return { items: items.length, entries: records.length, isFull, refusal };
    },
    async next(limits) {
      wanted = limits;
      batches ??= sorter.sorted(() => wanted);
      return encodeRecords((await batches.next()).value ?? []);
    },
  };
}
