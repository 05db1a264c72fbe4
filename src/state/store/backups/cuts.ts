import { copyBytes, readU32, writeU32 } from '../../../base/bytes/index.ts';
import type { Reader, Write } from '../../../storage/engine/index.ts';
import { itemKey } from '../keys.ts';
import type { ChangeLog, LoggedShard } from '../shards/change-log.ts';
import type { Cut } from '../shards/cut-list.ts';
import { encodeJsonValue, type Layouts, selfContained } from '../stored-value.ts';
import type { BackupMark } from './mark.ts';

/** The part of a shard that is needed here. */
interface CutShard extends LoggedShard {
  sequence: number;
  cuts: readonly Cut[];
}

/**
 * A saved image is the value that an item had at a cut. It lies among the items, under a table id of its own from this number on.
 * The change log and the parts of a move can therefore name it like an item. It never changes, so a copy that an earlier move has
 * left behind does no harm. It has its own layout, since it may outlast the shards of its table.
 */
const FIRST_SPACE = 0x8000_0000;
/** The image of an item that did not exist. */
const ABSENT = encodeJsonValue({ json: new Uint8Array(0), size: 0 }, 0);

/** The table id in the storage keys of a space. */
export function imageTable(space: number): number {
  return FIRST_SPACE + space;
}

/** The space of a saved image by its storage key. Undefined: the key is that of an item. */
export function spaceOf(key: Uint8Array): number | undefined {
  const table = readU32(key, 0);
  return table < FIRST_SPACE ? undefined : table - FIRST_SPACE;
}

/** Translates a storage key to another table. */
export function inTable(table: number, key: Uint8Array): Uint8Array {
  const other = copyBytes(key);
  writeU32(other, 0, table);
  return other;
}

/** An item of the shard is about to change or to be locked. */
export function voidOpenCuts(shard: Pick<CutShard, 'cuts'>): void {
  if (!shard.cuts.some(({ state }) => state === 'open')) return;
  shard.cuts = shard.cuts.map((cut) => (cut.state === 'open' ? { ...cut, state: 'void' } : cut));
}

/** Saves the value that an item has before its first change after each cut. `mark` is that of a transaction, which may be older than a cut. */
export function saveImages(
  shard: CutShard,
  item: {
    readonly key: Uint8Array;
    readonly value: Uint8Array | undefined;
    readonly mark: BackupMark | undefined;
  },
  { changes, layouts }: { readonly changes: ChangeLog; readonly layouts: Layouts },
  state: Reader,
  writes: Write[],
): void {
  voidOpenCuts(shard);
  for (const cut of shard.cuts) {
    if (cut.state !== 'taken' || (item.mark && !item.mark.cuts.includes(cut.id))) continue;
    const saved = inTable(imageTable(cut.space), item.key);
    const key = itemKey(saved);
    if (state.get(key)) continue;
    writes.push({
      key,
      value: item.value ? copyBytes(selfContained(item.value, layouts)) : ABSENT,
    });
    shard.sequence += 1;
    changes.add(shard, saved, writes);
  }
}

/** The cuts of a shard that was made of two. */
export function commonCuts(a: readonly Cut[], b: readonly Cut[]): readonly Cut[] {
  const isTakenIn = (cuts: readonly Cut[], id: number) =>
    cuts.some((cut) => cut.id === id && cut.state === 'taken');
  return a.filter(({ id }) => isTakenIn(a, id) && isTakenIn(b, id));
}
