import { type ByteReader, type ByteWriter, compareBytes } from '../../../base/bytes/index.ts';
import type { Reader } from '../../../storage/engine/index.ts';
import {
  hashBound,
  type PageOperation,
  readList,
  type StoredItem,
  storagePlace,
  successor,
} from '../../item/index.ts';
import { countedBytes, TRANSACTION_BYTES_MAX } from '../attempt.ts';
import type { GroupState } from '../group-state.ts';
import { itemKey } from '../keys.ts';
import type { LedgerView } from '../ledger/ledger.ts';
import type { PreparedRecord } from '../ledger/record.ts';
import { decodeStoredValue, lengthAsJson, sizeIn, versionIn } from '../stored-value.ts';

/** Some items of one group as of one entry of its log (T5). */
export interface ItemVersions {
  readonly index: number;
  /** Whether a transaction may be about to change one of them. */
  readonly isLocked: boolean;
  readonly items: readonly ItemVersion[];
}

export interface ItemVersion {
  /** 0: there is no such item. */
  readonly version: number;
  /** The item was not deleted after the entry with this index. */
  readonly deletedAt: number;
  /** Undefined also if only versions were asked for, or if the items are too large for a transaction. */
  readonly item: StoredItem | undefined;
}

/** Reads items by their storage keys. Undefined: the group does not serve all of them. */
export function readVersions(
  keys: readonly Uint8Array[],
  withItems: boolean,
  { shards, ledger, deletions, layouts, index }: GroupState,
  state: Reader,
): ItemVersions | undefined {
  const items: ItemVersion[] = [];
  let bytes = 0;
  for (const key of keys) {
    const place = storagePlace(key);
    if (shards.at(place, key)?.state !== 'serving') return undefined;
    const value = state.get(itemKey(key));
    bytes += value ? countedBytes(sizeIn(value), lengthAsJson(value)) : 0;
    const isWanted = value && withItems && bytes <= TRANSACTION_BYTES_MAX;
    items.push({
      version: value ? versionIn(value) : 0,
      deletedAt: deletions.last(place),
      item: isWanted ? decodeStoredValue(value, layouts) : undefined,
    });
  }
  return { index, isLocked: locksOnKeys(ledger, keys).length > 0, items };
}

/** One item, a page or all items of a shard, or items of any shards. */
export type WantedItems =
  | { readonly shard: number; readonly key: Uint8Array }
  | { readonly shard: number; readonly operation: PageOperation }
  | { readonly shard: number; readonly table: number }
  | { readonly keys: readonly Uint8Array[] };

/**
 * Undefined: the group does not serve the items, so that it may not know their locks. The read must be refused then, because the shard may
 * arrive with locks before the read has its turn.
 */
export function locksOn(
  wanted: WantedItems,
  { shards, ledger }: GroupState,
): readonly PreparedRecord[] | undefined {
  if ('keys' in wanted) {
    const isServed = wanted.keys.every(
      (key) => shards.at(storagePlace(key), key)?.state === 'serving',
    );
    return isServed ? locksOnKeys(ledger, wanted.keys) : undefined;
  }
  const shard = shards.get(wanted.shard);
  if (shard?.state !== 'serving') return undefined;
  if (ledger.lockCount === 0) return [];
  if ('table' in wanted) {
    return [...ledger.locks()].filter(
      ({ place, lock }) => lock.effect && shards.covers(shard, place),
    );
  }
  return 'key' in wanted
    ? locksOnKeys(ledger, [wanted.key])
    : locksOnPage(ledger, shard.table, wanted.operation);
}

/** The locks for which a consistent read of these storage keys has to wait, whether or not there are such items (T4). */
function locksOnKeys(ledger: LedgerView, keys: readonly Uint8Array[]): PreparedRecord[] {
  return keys.flatMap((key) => {
    const holder = ledger.holder(key);
    return holder?.lock.effect ? holder : [];
  });
}

/** Like `locksOnKeys`, for a page of a table. A page of a local index waits for all locks in the partitions that it touches. */
function locksOnPage(
  ledger: LedgerView,
  table: number,
  { from, to, index }: PageOperation,
): PreparedRecord[] {
  return [...ledger.locks()].filter(({ place, lock: { key, effect } }) => {
    if (!effect || place.table !== table) return false;
    if (!index) return compareBytes(from, key) <= 0 && compareBytes(key, to) < 0;
    const partition = hashBound(index.id, place.hash);
    return compareBytes(from, successor(partition)) < 0 && compareBytes(partition, to) < 0;
  });
}

export function writeItemVersions(writer: ByteWriter, versions: ItemVersions): void {
  writer.varint(versions.index).boolean(versions.isLocked).varint(versions.items.length);
  for (const { version, deletedAt, item } of versions.items) {
    writer.varint(version).varint(deletedAt);
    writer.boolean(item !== undefined);
    if (item) writer.varint(item.size).bytes(item.json);
  }
}

/** The bytes are views. */
export function readItemVersions(reader: ByteReader): ItemVersions {
  return {
    index: reader.varint(),
    isLocked: reader.boolean(),
    items: readList(reader, () => ({
      version: reader.varint(),
      deletedAt: reader.varint(),
      item: reader.boolean() ? { size: reader.varint(), json: reader.bytes() } : undefined,
    })),
  };
}
