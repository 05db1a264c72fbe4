import type { ByteReader, ByteWriter } from '../../base/bytes/index.ts';
import { readList, type StoragePlace } from '../item/index.ts';

/** The size of all items that a transaction stores or returns, by DynamoDB's rules, in bytes. */
export const TRANSACTION_BYTES_MAX = 4 * 1024 * 1024;
export const TOO_LARGE = {
  kind: 'invalid',
  message: 'The items of a transaction cannot be larger than 4 MB together',
} as const;

/** JSON can be nine times as long as the size of its item. Seven times the limit fits into a frame, and into a ledger. */
const JSON_PER_BYTE_MAX = 7;

/** The bytes that an item of this size counts towards {@link TRANSACTION_BYTES_MAX} in a group. */
export function countedBytes(size: number, jsonLength: number): number {
  return Math.max(size, Math.floor(jsonLength / JSON_PER_BYTE_MAX));
}

/** Names one attempt of a router to commit a transaction. */
export interface AttemptId {
  /** A random number below 2^53 that the router keeps until its process exits. */
  readonly router: number;
  /** Counts the attempts of the router from 1. */
  readonly sequence: number;
}

/** Everything that a node needs to resolve an attempt without the router (T3). */
export interface Attempt extends AttemptId {
  /** The logical time at which the transaction began. All of its attempts have the same, and lower ones go first (T6). */
  readonly age: number;
  /** The places of all items, by their positions in the transaction. */
  readonly places: readonly StoragePlace[];
}

/** Names one item of an attempt. */
export interface ItemId extends AttemptId {
  readonly position: number;
}

export function isSameAttempt(a: AttemptId, b: AttemptId): boolean {
  return a.sequence === b.sequence && a.router === b.router;
}

/** Below zero if `a` is the older one. All nodes agree on this order. */
export function compareAges(a: Attempt, b: Attempt): number {
  return a.age - b.age || a.router - b.router || a.sequence - b.sequence;
}

export function compareItemIds(a: ItemId, b: ItemId): number {
  return a.router - b.router || a.sequence - b.sequence || a.position - b.position;
}

export function writeAttempt(writer: ByteWriter, { router, sequence, age, places }: Attempt): void {
  writer.u64(router).varint(sequence).varint(age).varint(places.length);
  for (const place of places) writePlace(writer, place);
}

export function readAttempt(reader: ByteReader): Attempt {
  return {
    router: reader.u64(),
    sequence: reader.varint(),
    age: reader.varint(),
    places: readList(reader, () => readPlace(reader)),
  };
}

export function writeItemId(writer: ByteWriter, { router, sequence, position }: ItemId): void {
  writer.u64(router).varint(sequence).u8(position);
}

export function readItemId(reader: ByteReader): ItemId {
  return { router: reader.u64(), sequence: reader.varint(), position: reader.u8() };
}

export function writePlace(writer: ByteWriter, { table, hash }: StoragePlace): void {
  writer.varint(table).u32(hash.high).u32(hash.low);
}

export function readPlace(reader: ByteReader): StoragePlace {
  return { table: reader.varint(), hash: { high: reader.u32(), low: reader.u32() } };
}
