import { type ByteReader, type ByteWriter, compareBytes } from '../../../base/bytes/index.ts';
import type { Timestamp } from '../../../base/ports/index.ts';
import { readList, type StoredItem } from '../../item/index.ts';
import { decodeStoredValue, type Layouts, timestampIn } from '../stored-value.ts';

/** The version of a key in a global table: an item or a tombstone. Timestamps are in microseconds since the Unix epoch. */
export interface Version {
  readonly timestamp: Timestamp;
  /**
   * The timestamp by which the version is delivered, copied and collected. It equals `timestamp`, except after an expiry: that keeps the timestamp of
   * the item, so that a refresh in any other region wins, and has the date of its own time.
   */
  readonly date: Timestamp;
  readonly item: StoredItem | undefined;
  /** From level 6 on: an expiry that has arrived early. It is the version of its key, but this region serves the item until it is due (U10). */
  readonly isDeferred?: boolean | undefined;
}

export interface ReplicatedChange extends Version {
  /** Storage key (item/key.ts). */
  readonly key: Uint8Array;
}

/** The item as other regions get it, and as ties are decided: DynamoDB's JSON without white space, in the order of its attributes. */
export function itemJson(item: StoredItem): Uint8Array {
  return item.json;
}

/** The higher timestamp wins, then a deletion, then the greater JSON. Every region decides alike, whatever has arrived first (U1). */
export function compareVersions(a: Version, b: Version): number {
  if (a.timestamp !== b.timestamp) return a.timestamp - b.timestamp;
  if (!a.item || !b.item) return Number(!a.item) - Number(!b.item);
  return compareBytes(itemJson(a.item), itemJson(b.item));
}

/** The version in the stored value of an item. Its bytes are a view. */
export function versionOfItem(value: Uint8Array, layouts: Layouts): Version {
  const item = decodeStoredValue(value, layouts);
  const timestamp = timestampIn(value);
  return { timestamp, date: timestamp, item };
}

export function isExpiry({ timestamp, date }: Pick<Version, 'timestamp' | 'date'>): boolean {
  return date !== timestamp;
}

export function writeChanges(writer: ByteWriter, changes: readonly ReplicatedChange[]): void {
  writer.varint(changes.length);
  for (const { key, timestamp, date, item } of changes) {
    writer
      .bytes(key)
      .varint(timestamp)
      .varint(date - timestamp)
      .boolean(item !== undefined);
    if (item) writer.varint(item.size).bytes(item.json);
  }
}

/** The bytes are views. */
export function readChanges(reader: ByteReader): readonly ReplicatedChange[] {
  return readList(reader, () => {
    const [key, timestamp] = [reader.bytes(), reader.varint()];
    const date = timestamp + reader.varint();
    const item = reader.boolean() ? { size: reader.varint(), json: reader.bytes() } : undefined;
    return { key, timestamp, date, item };
  });
}
