import { type ByteReader, type ByteWriter, type Hash64, hash64 } from '../../base/bytes/index.ts';
import { InvariantError } from '../../base/invariant/index.ts';
import { sortKeyIn, storagePlace } from '../item/index.ts';
import { checksumIn, sizeIn } from './stored-value.ts';

/**
 * The number and size of a set of items, and a digest that is updated as items come and go. Each of its two lanes is the sum, modulo 2^32,
 * of a hash of every item (AdHash; Bellare and Micciancio, 1997). The digest finds replicas with different states (S3). It does not resist
 * an attacker.
 */
export interface Contents {
  items: number;
  /** Sum of the item sizes by DynamoDB's rules. */
  bytes: number;
  digestHigh: number;
  digestLow: number;
}

export function noContents(): Contents {
  return { items: 0, bytes: 0, digestHigh: 0, digestLow: 0 };
}

/** Identifies an item within its table. `hash` is the hash of the partition key, which the storage key has. */
export function itemHash(hash: Hash64, sort: Uint8Array): Hash64 {
  if (sort.length === 0) return hash;
  const { high, low } = hash64(sort);
  return {
    high: hash.high ^ Math.imul(high, 0x9e3779b1),
    low: hash.low ^ Math.imul(low, 0x9e3779b1),
  };
}

/** The {@link itemHash} of the item with this storage key. */
export function itemHashIn(key: Uint8Array): Hash64 {
  return itemHash(storagePlace(key).hash, sortKeyIn(key));
}

/** Adds an item to the set. `key` is its {@link itemHash}, and `value` a stored value (stored-value.ts). */
export function addToContents(contents: Contents, key: Hash64, value: Uint8Array): void {
  const [high, low] = lanesOf(key, value);
  contents.items += 1;
  contents.bytes += sizeIn(value);
  contents.digestHigh = (contents.digestHigh + high) >>> 0;
  contents.digestLow = (contents.digestLow + low) >>> 0;
}

/** The inverse of {@link addToContents}. */
export function removeFromContents(contents: Contents, key: Hash64, value: Uint8Array): void {
  const [high, low] = lanesOf(key, value);
  contents.items -= 1;
  contents.bytes -= sizeIn(value);
  contents.digestHigh = (contents.digestHigh - high) >>> 0;
  contents.digestLow = (contents.digestLow - low) >>> 0;
}

/** False if an item was taken out that was never counted. */
export function isCounted({ items, bytes }: Contents): boolean {
  return items >= 0 && bytes >= 0;
}

/** Throws if an item was taken out that was never counted (V7). */
export function assertCounted(contents: Contents): void {
  if (isCounted(contents)) return;
  throw new InvariantError(
    `more was taken out of a shard than was in it: ${contentsText(contents)}`,
  );
}

/** The contents of the union of two sets without a common item. */
export function unionOfContents(a: Contents, b: Contents): Contents {
  return {
    items: a.items + b.items,
    bytes: a.bytes + b.bytes,
    digestHigh: (a.digestHigh + b.digestHigh) >>> 0,
    digestLow: (a.digestLow + b.digestLow) >>> 0,
  };
}

/** The contents of a set without one part of it. */
export function differenceOfContents(all: Contents, part: Contents): Contents {
  return {
    items: all.items - part.items,
    bytes: all.bytes - part.bytes,
    digestHigh: (all.digestHigh - part.digestHigh) >>> 0,
    digestLow: (all.digestLow - part.digestLow) >>> 0,
  };
}

export function isSameContents(a: Contents, b: Contents): boolean {
  const isSameSize = a.items === b.items && a.bytes === b.bytes;
  return isSameSize && a.digestHigh === b.digestHigh && a.digestLow === b.digestLow;
}

export function writeContents(writer: ByteWriter, contents: Contents): void {
  writer.varint(contents.items).varint(contents.bytes);
  writer.u32(contents.digestHigh).u32(contents.digestLow);
}

export function readContents(reader: ByteReader): Contents {
  return {
    items: reader.varint(),
    bytes: reader.varint(),
    digestHigh: reader.u32(),
    digestLow: reader.u32(),
  };
}

export function contentsText({ items, bytes, digestHigh, digestLow }: Contents): string {
  return `${items} items, ${bytes} bytes, digest ${digestHigh} ${digestLow}`;
}

/** The value's checksum represents its content. */
function lanesOf({ high, low }: Hash64, value: Uint8Array): readonly [number, number] {
  const checksum = checksumIn(value);
  return [laneOf(high, checksum, 0x85ebca6b), laneOf(low, checksum, 0xc2b2ae35)];
}

/** MurmurHash3's finalizer over key and checksum, so that the lanes of two items are independent. */
function laneOf(key: number, checksum: number, factor: number): number {
  let h = key ^ Math.imul(checksum, factor);
  h ^= h >>> 16;
  h = Math.imul(h, 0x85ebca6b);
  h ^= h >>> 13;
  h = Math.imul(h, 0xc2b2ae35);
  return (h ^ (h >>> 16)) >>> 0;
}
