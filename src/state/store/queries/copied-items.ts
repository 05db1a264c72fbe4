import { afterKey, compareBytes, copyBytes, equalBytes } from '../../../base/bytes/index.ts';
import { SLICE_DELETED_MAX } from '../../../storage/engine/index.ts';
import { jsonLengthOf, tableEnd } from '../../item/index.ts';
import { imageTable, inTable, spaceOf } from '../backups/cuts.ts';
import { itemKey, storageKeyOf } from '../keys.ts';
import type { Shard, Shards } from '../shards/shards.ts';
import type { RawItem } from '../stored-value.ts';
import { ITEM_SLICE, rawItemReader, readSlice } from './item-slice.ts';
import { type PrefetchPlan, type Query, withPrefetch } from './query.ts';

/**
 * The items of a backup are read as of its cut. The items for the base of an archive are read as they are, since the journal corrects them.
 */
export type CopyView = { readonly cut: number } | { readonly archive: number | undefined };

export interface CopiedSlice {
  /** In the order of their storage keys. */
  readonly items: readonly RawItem[];
  /** The storage key at which to resume. Undefined at the end of the shard. */
  readonly next: Uint8Array | undefined;
  /** No item has a change with a higher timestamp. */
  readonly stamp: number;
}

/**
 * Reads some items of a shard from a storage key on.
 * - `wait`: the shard is not served, does not journal for the archive yet, or has locks of transactions that may belong to the backup.
 * - `no-cut`: the shard does not have the cut.
 */
export function copiedItems(
  id: number,
  view: CopyView,
  first: Uint8Array,
  limits = ITEM_SLICE,
): Query<CopiedSlice | 'wait' | 'no-cut'> {
  const cutOf = ({ cuts }: Shard) =>
    cuts.find((one) => 'cut' in view && one.id === view.cut && one.state === 'taken');
  const rangesOf = (shard: Shard, shards: Shards) => {
    const cut = cutOf(shard);
    const tables = cut ? [shard.table, imageTable(cut.space)] : [shard.table];
    return tables.map((table) => shards.range(shard, inTable(table, first), table));
  };
  const ahead: PrefetchPlan = ({ shards }) => {
    const shard = shards.get(id);
    const ranges = shard ? rangesOf(shard, shards) : [];
    return [ranges.map((range) => ({ ...range, keys: limits.items + 1, bytes: limits.bytes }))];
  };
  return withPrefetch(
    ahead,
    ({ shards, ledger, journal, layouts, sliceItems = limits.items }, state) => {
      const shard = shards.get(id);
      if (shard?.state !== 'serving') return 'wait';
      if ('archive' in view && shard.settings.archive !== view.archive) return 'wait';
      if ('cut' in view) {
        if (!cutOf(shard)) return 'no-cut';
        for (const { place, vote, lock } of ledger.locks()) {
          const isOlder = !vote.mark?.cuts.includes(view.cut);
          if (isOlder && lock.effect && shards.covers(shard, place)) return 'wait';
        }
      }
      const slices = rangesOf(shard, shards).map((range) =>
        readSlice(
          state,
          range,
          shard.table,
          { ...limits, items: sliceItems },
          rawItemReader(layouts),
        ),
      );
      const [next] = slices.flatMap((slice) => slice.next ?? []).sort(compareBytes);
      // The sort is stable, so that the saved image of an item follows its present value.
      const all = slices.flatMap((slice) => slice.items).sort((a, b) => compareBytes(a.key, b.key));
      const items = all.filter(({ key, item }, i) => {
        const following = all[i + 1];
        if (following && equalBytes(following.key, key)) return false;
        return jsonLengthOf(item) > 0 && (!next || compareBytes(key, next) < 0);
      });
      return { items, next, stamp: journal.stamp };
    },
  );
}

export interface FoundImages {
  readonly space: number;
  /** Storage keys of that space, perhaps none. */
  readonly keys: readonly Uint8Array[];
  /** The storage key at which to resume. */
  readonly next: Uint8Array;
}

/** The storage key before all saved images of this space and of later ones. */
export function imagesFrom(space: number): Uint8Array {
  return tableEnd(imageTable(space) - 1);
}

/** The first saved images from a storage key on, whose keys have about `bytesMax` bytes. Undefined: there is none. */
export function savedImages(first: Uint8Array, bytesMax: number): Query<FoundImages | undefined> {
  const range = { from: itemKey(first), to: itemKey(tableEnd(0xffff_fffe)), keysOnly: true };
  return withPrefetch(
    () => [[{ ...range, keys: ITEM_SLICE.items, bytes: ITEM_SLICE.bytes }]],
    (_, state) => {
      const keys: Uint8Array[] = [];
      const cursor = state.range({ ...range, deletedMax: SLICE_DELETED_MAX });
      try {
        for (let bytes = 0; keys.length < ITEM_SLICE.items && bytes < bytesMax; ) {
          const pair = cursor.next();
          const key = pair && copyBytes(storageKeyOf(pair.key));
          if (!key || spaceOf(key) !== spaceOf(keys[0] ?? key)) break;
          keys.push(key);
          bytes += key.length;
        }
        const last = keys.at(-1) ?? (cursor.pausedAt && storageKeyOf(cursor.pausedAt));
        return last && { space: spaceOf(last) ?? 0, keys, next: afterKey(last) };
      } finally {
        cursor.close();
      }
    },
  );
}
