import { type ByteReader, type ByteWriter, compareBytes } from '../../../base/bytes/index.ts';
import { InvariantError } from '../../../base/invariant/index.ts';
import { entryOf, type Item, readList, type SecondaryIndex, sizeOfItem } from '../../item/index.ts';

/** The number of entries in an index, and the sum of their sizes by DynamoDB's rules. */
export interface IndexSize {
  items: number;
  bytes: number;
}

/**
 * The sizes of the local indexes of a shard, or of the lower part of a split (I8). Shards have them from level 4 on. One that had items
 * before counts them step by step while it is served (commands/count-indexes.ts).
 */
export interface IndexSizes {
  /** In the order of the indexes in the shard's settings. */
  readonly sizes: readonly IndexSize[];
  /** A storage key. The items below it are counted, and so is every later change to them. Undefined: all items are counted. */
  next: Uint8Array | undefined;
}

export function noEntries(indexes: readonly SecondaryIndex[], next?: Uint8Array): IndexSizes {
  return { sizes: indexes.map(() => ({ items: 0, bytes: 0 })), next };
}

/** The sizes, if all items are counted. */
export function completeSizes(counted: IndexSizes | undefined): readonly IndexSize[] | undefined {
  return counted?.next ? undefined : counted?.sizes;
}

/** Counts a change of the item with this storage key. Without an item before or after, the argument is undefined. */
export function countEntries(
  counted: IndexSizes | undefined,
  indexes: readonly SecondaryIndex[],
  key: Uint8Array,
  before: Item | undefined,
  after: Item | undefined,
): void {
  if (!counted || (counted.next && compareBytes(key, counted.next) >= 0)) return;
  for (const [position, index] of indexes.entries()) {
    const size = counted.sizes[position] as IndexSize;
    add(size, entryOf(index, before), -1);
    add(size, entryOf(index, after), 1);
  }
}

function add(size: IndexSize, entry: Item | undefined, sign: 1 | -1): void {
  if (!entry) return;
  size.items += sign;
  size.bytes += sign * sizeOfItem(entry);
}

/** The sum or the difference of two counts. Undefined if one of them is not complete. */
export function combinedSizes(
  a: IndexSizes | undefined,
  sign: 1 | -1,
  b: IndexSizes | undefined,
): IndexSizes | undefined {
  const [first, second] = [completeSizes(a), completeSizes(b)];
  if (!first || first.length !== second?.length) return undefined;
  const sizes = first.map(({ items, bytes }, position) => {
    const other = second[position] as IndexSize;
    return { items: items + sign * other.items, bytes: bytes + sign * other.bytes };
  });
  return { sizes, next: undefined };
}

/** True if an entry was taken out that was never counted. */
export function isMiscounted(counted: IndexSizes | undefined): boolean {
  return counted?.sizes.some(({ items, bytes }) => items < 0 || bytes < 0) ?? false;
}

/** Throws in that case (V7). */
export function assertEntriesCounted(counted: IndexSizes | undefined): void {
  if (!isMiscounted(counted)) return;
  const sizes = JSON.stringify(counted?.sizes);
  throw new InvariantError(`more was taken out of a local index than was in it: ${sizes}`);
}

export function writeIndexSizes(writer: ByteWriter, counted: IndexSizes | undefined): void {
  writer.boolean(counted !== undefined);
  if (!counted) return;
  writer.varint(counted.sizes.length);
  for (const { items, bytes } of counted.sizes) writer.varint(items).varint(bytes);
  writer.boolean(counted.next !== undefined);
  if (counted.next) writer.bytes(counted.next);
}

export function readIndexSizes(reader: ByteReader): IndexSizes | undefined {
  if (!reader.boolean()) return undefined;
  return {
    sizes: readList(reader, () => ({ items: reader.varint(), bytes: reader.varint() })),
    next: reader.boolean() ? reader.bytes().slice() : undefined,
  };
}
