import {
  afterKey,
  type ByteReader,
  type ByteWriter,
  readU32,
  toLatin1,
} from '../../../base/bytes/index.ts';
import {
  type Range,
  type Reader,
  SLICE_DELETED_MAX,
  type Write,
} from '../../../storage/engine/index.ts';
import { addToContents, type Contents, itemHashIn, removeFromContents } from '../contents.ts';
import { indexWrites, itemIn } from '../indexes/local-indexes.ts';
import { changesAfter, itemKey, sequenceIn, storageKeyOf } from '../keys.ts';
import { isKeyOfItem, noteTombstones } from '../regions/tombstones.ts';
import { countEntries } from '../shards/index-sizes.ts';
import type { ItemPlace } from '../shards/move-cursor.ts';
import { isJsonValue, type Layouts, lengthAsJson, selfContained } from '../stored-value.ts';
import type { CopySource, PartRoom, PurgeTarget, ShardSection } from './section.ts';

/** The number of items in one part, which is made and applied within 5 ms (E7). */
export const PART_ITEMS = 200;
/** The lookahead, in changes and in bytes of their keys, with which a part finds the items that change again. */
const CHANGES_AHEAD = 500;
const CHANGE_BYTES_AHEAD = 128 * 1024;

export interface ItemPiece {
  /** Storage key (item/key.ts). */
  readonly key: Uint8Array;
  /** A stored value (stored-value.ts) that has its own layout. Undefined: the item was deleted. */
  readonly value: Uint8Array | undefined;
}

/** The items, their tombstones and their saved images in the order of their keys, then those that changed meanwhile in the order of the change log, as they are now. */
export const items: ShardSection<ItemPlace, ItemPiece> = {
  writePiece(writer: ByteWriter, { key, value }: ItemPiece): void {
    writer.bytes(key).boolean(value !== undefined);
    if (value) writer.bytes(value);
  },

  readPiece(reader: ByteReader): ItemPiece {
    const key = reader.bytes();
    return { key, value: reader.boolean() ? reader.bytes() : undefined };
  },

  copy(source, place, part) {
    const copied = new CopiedItems(part, source.group.layouts);
    const from = place.from && copyItems(source, place.from, copied);
    if (from) return { place: { from, changes: place.changes }, isDone: false };
    const { changes, isDone } = copyChanges(source, place.changes, copied);
    return { place: { from, changes }, isDone };
  },

  take(all, { shard, group, state, writes }) {
    const { layouts } = group;
    const pieces = all.filter(({ key }) => isKeyOfItem(key));
    const adopted = all.map(({ key, value }) => ({
      key,
      value: value && isKeyOfItem(key) ? layouts.adopt(value, shard.table) : value,
    }));
    writes.push(...takeItems(shard, adopted, state));
    noteTombstones(shard, all);
    if (layouts.isInUse && pieces.some(({ value }) => value && isJsonValue(value)))
      shard.jsonFrom = new Uint8Array(0);
    for (const { key, value } of shard.settings.expiry ? pieces : []) {
      group.expiry.change(shard, key, state.get(itemKey(key)), value, writes);
    }
    const { localIndexes } = shard.settings;
    if (localIndexes.length > 0) {
      for (const { key, value } of pieces) {
        const old = state.get(itemKey(key));
        const [before, after] = [old, value].map((one) => one && itemIn(one, layouts));
        writes.push(...indexWrites(localIndexes, key, before, after));
        countEntries(shard.indexSizes, localIndexes, key, before, after);
      }
    }
  },

  purge(target, { from, changes }) {
    let next = from;
    for (const range of from ? target.ranges(from) : []) {
      const isOfItems = readU32(storageKeyOf(range.from), 0) === target.shard.table;
      const last = deleteRange(target, range, isOfItems && !!target.shard.settings.expiry);
      if (last) next = afterKey(storageKeyOf(last));
    }
    if (target.writes.length === target.writesMax) return { from: next, changes };
    const last = deleteRange(target, changesAfter(target.shard.id, changes));
    return { from: undefined, changes: last ? sequenceIn(last) : changes };
  },
};

/** Counts the items in `contents`, and returns what is to be written for them. */
export function takeItems(
  contents: Contents,
  pieces: readonly ItemPiece[],
  state: Reader,
): Write[] {
  return pieces.map(({ key, value }) => {
    const engineKey = itemKey(key);
    if (!isKeyOfItem(key)) return { key: engineKey, value };
    const old = state.get(engineKey);
    const hash = itemHashIn(key);
    if (old) removeFromContents(contents, hash, old);
    if (value) addToContents(contents, hash, value);
    return { key: engineKey, value };
  });
}

/** Returns the key at which to resume, or undefined if all items were read. */
function copyItems(
  { ranges, state }: CopySource,
  first: Uint8Array,
  copied: CopiedItems,
): Uint8Array | undefined {
  for (const range of ranges(first)) {
    const from = copyRange(range, state, copied);
    if (from) return from;
  }
  return undefined;
}

function copyRange(range: Range, state: Reader, copied: CopiedItems): Uint8Array | undefined {
  const pairs = state.range({ ...range, deletedMax: SLICE_DELETED_MAX });
  let from = storageKeyOf(range.from);
  try {
    while (!copied.isFull) {
      const pair = pairs.next();
      if (!pair) return pairs.pausedAt && afterKey(storageKeyOf(pairs.pausedAt));
      const key = storageKeyOf(pair.key);
      copied.add(key, pair.value);
      from = afterKey(key);
    }
    return from;
  } finally {
    pairs.close();
  }
}

/**
 * Copies the changed items as they are now. A change is skipped if its item changes again a little later, so that an item that
 * changes all the time is sent once for many changes (C12). Returns the sequence of the last change that was dealt with.
 */
function copyChanges(
  source: CopySource,
  after: number,
  copied: CopiedItems,
): { readonly changes: number; readonly isDone: boolean } {
  const { ahead, isAll } = changesAhead(source, after);
  const latest = new Map(ahead.map((change) => [change.name, change]));
  let changes = after;
  for (const change of ahead) {
    if (latest.get(change.name) === change) {
      if (copied.isFull) return { changes, isDone: false };
      copied.add(change.key, source.state.get(itemKey(change.key)));
    }
    changes = change.sequence;
  }
  return { changes, isDone: isAll };
}

/** The next changes of the log, each with the storage key of its item. */
function changesAhead({ shard, state }: CopySource, after: number) {
  const ahead: { readonly sequence: number; readonly key: Uint8Array; readonly name: string }[] =
    [];
  const logged = state.range(changesAfter(shard.id, after));
  try {
    for (let bytes = 0; ahead.length < CHANGES_AHEAD && bytes < CHANGE_BYTES_AHEAD; ) {
      const change = logged.next();
      if (!change) return { ahead, isAll: true };
      ahead.push({
        sequence: sequenceIn(change.key),
        key: change.value,
        name: toLatin1(change.value),
      });
      bytes += change.value.length;
    }
    return { ahead, isAll: false };
  } finally {
    logged.close();
  }
}

/** Deletes keys until the purge has to pause, and returns the last one. Entries of the expiry index go with their items, and do not count. */
function deleteRange(
  { shard, group, state, writes, writesMax }: PurgeTarget,
  range: Range,
  hasEntries = false,
): Uint8Array | undefined {
  let last: Uint8Array | undefined;
  const cursor = state.range({ ...range, keysOnly: !hasEntries });
  while (writes.length < writesMax) {
    const pair = cursor.next();
    if (!pair) break;
    last = pair.key;
    writes.push({ key: last, value: undefined });
    if (hasEntries)
      group.expiry.change(shard, storageKeyOf(last), pair.value, undefined, group.extra);
  }
  cursor.close();
  return last;
}

/** The items of one part. An item that is read twice has its newest value there. */
class CopiedItems {
  readonly #part: PartRoom<ItemPiece>;
  readonly #layouts: Layouts;
  readonly #positions = new Map<string, number>();
  #read = 0;

  constructor(part: PartRoom<ItemPiece>, layouts: Layouts) {
    this.#part = part;
    this.#layouts = layouts;
  }

  get isFull(): boolean {
    return this.#read >= PART_ITEMS || this.#part.isFull;
  }

  /** Throws if the value's checksum does not match, so that corruption does not propagate. */
  add(key: Uint8Array, stored: Uint8Array | undefined): void {
    const value = stored && selfContained(stored, this.#layouts);
    this.#read++;
    this.#part.count(key.length + (value ? lengthAsJson(value) : 0));
    const { pieces } = this.#part;
    const name = toLatin1(key);
    const position = this.#positions.get(name);
    if (position !== undefined) pieces[position] = { key, value };
    else this.#positions.set(name, pieces.push({ key, value }) - 1);
  }
}
