import { ITEM_COST_BYTES, type SliceLimits } from '../../../base/budgets/index.ts';
import { invariant } from '../../../base/invariant/index.ts';
import type { Caller } from '../../../base/workers/index.ts';
import type { TableId } from '../../../state/controller/index.ts';
import {
  endsAfter,
  formForReceiver,
  type HashRange,
  jsonLengthOf,
} from '../../../state/item/index.ts';
import { encodeCommand, type LoadItemsCommand } from '../../../state/store/index.ts';
import type { FolderCalls, KeyVersion, SourceList } from '../../backups/index.ts';
import { hashOf, itemsOf, RemoteFolder, storedItemIn, withTable } from '../../backups/index.ts';
import type { RoutineTools } from '../routine-kit.ts';

/** The state that a shard must have for a batch. */
export type LoadPlace = Pick<LoadItemsCommand, 'shard' | 'epoch' | 'sequence'>;

interface LoadInput {
  readonly source: SourceList;
  readonly range: HashRange;
  readonly table: TableId;
  /** That of the first batch. */
  readonly place: LoadPlace;
}

export interface Batch {
  readonly command: Uint8Array;
  readonly sequence: number;
  /** The storage key of its first item. */
  readonly first: Uint8Array;
  readonly cost: number;
}

/** A read that yields fewer items than this has mostly skipped old versions. It is charged although it completes no batch. */
const SPARSE_ITEMS = 100;

/** Reads the items of a range from the files of a restore or an import, packs them, and makes the commands that load them. */
export function loadRoutine(
  { source, range, table, place }: LoadInput,
  job: Caller<FolderCalls>,
  { codec }: RoutineTools,
) {
  const reads = itemsOf({ ...source, folder: new RemoteFolder(job, source.path, codec) }, range);
  let { sequence } = place;
  let [records, at]: [readonly KeyVersion[], number] = [[], 0];
  let items: LoadItemsCommand['items'][number][] = [];
  let bytes = 0;

  const take = (): Batch | undefined => {
    const [first] = items;
    if (!first) return undefined;
    const command = encodeCommand({ kind: 'load-items', ...place, sequence, items });
    const cost = items.reduce((sum, { item }) => sum + ITEM_COST_BYTES + jsonLengthOf(item), 0);
    const batch = { command, sequence, first: first.key, cost };
    sequence += items.length;
    [items, bytes] = [[], 0];
    return batch;
  };

  return {
    /** Resolves with `more` after a long read that has found little, and with undefined at the end. */
    async next(limits: SliceLimits): Promise<Batch | 'more' | undefined> {
      for (let isSparse = false; ; ) {
        for (; at < records.length; at++) {
          const record = records[at] as KeyVersion;
          const item = storedItemIn(record);
          const more = record.key.length + jsonLengthOf(item) + 16;
          if (items.length >= limits.items || (items.length > 0 && bytes + more > limits.bytes))
            return take();
          items.push({
            key: withTable(table, record.key),
            item: formForReceiver(item, true),
          });
          bytes += more;
        }
        if (isSparse) return 'more';
        const read = await reads.next();
        if (read.done) return take();
        [records, at] = [read.value, 0];
        const last = records.at(-1);
        invariant(
          !last || endsAfter(range, hashOf(last)),
          `shard ${place.shard} is offered items beyond its range`,
        );
        isSparse = records.length < SPARSE_ITEMS;
      }
    },
  };
}
