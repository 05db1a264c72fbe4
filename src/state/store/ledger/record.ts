import { type ByteReader, type ByteWriter, toLatin1 } from '../../../base/bytes/index.ts';
import {
  copyOfItem,
  formForReceiver,
  jsonLengthOf,
  readStoredItem,
  type StoragePlace,
  type WriteEffect,
  writeStoredItem,
} from '../../item/index.ts';
import {
  type Attempt,
  type ItemId,
  readAttempt,
  readItemId,
  readPlace,
  writeAttempt,
  writeItemId,
  writePlace,
} from '../attempt.ts';
import { type RequestToken, readRequestToken, writeRequestToken } from './request-token.ts';
import { readVote, type Vote, writeVote } from './vote.ts';

/** The record of a group for one item of an attempt. Each item has its own record, because its shard may split (T1). */
export interface ItemRecord {
  readonly id: ItemId;
  readonly place: StoragePlace;
  readonly vote: Vote;
  /**
   * Set while the record is open: it is prepared, or it is committed and other items may not know that yet. An open record is never
   * forgotten (T3).
   */
  readonly attempt: Attempt | undefined;
  /** Set while the vote is `prepared`. */
  readonly lock: Lock | undefined;
}

export interface PreparedRecord extends ItemRecord {
  readonly attempt: Attempt;
  readonly lock: Lock;
}

export interface Lock {
  /** The storage key of the item, and its `toLatin1`. */
  readonly key: Uint8Array;
  readonly name: string;
  /** The effect of a commit. Undefined: the item stays as it is, so that reads need not wait. */
  readonly effect: WriteEffect | undefined;
  /** The token of this item, which a commit leaves behind (T7). */
  readonly token: RequestToken | undefined;
}

/** A router's attempts below `sequence` are over: none of them is prepared from now on, so that their records need not be kept. */
export interface LowWatermark {
  readonly router: number;
  readonly sequence: number;
}

/** Copies the bytes of the key and the effect, because a lock outlives its entry (E8). Unless `isCompact`, the item becomes JSON. */
export function lockOf(
  key: Uint8Array,
  effect: WriteEffect | undefined,
  token: RequestToken | undefined,
  isCompact = true,
): Lock {
  const item = effect?.kind === 'put' ? effect.item : undefined;
  return {
    key: new Uint8Array(key),
    name: toLatin1(key),
    effect: item
      ? { kind: 'put', item: copyOfItem(isCompact ? item : formForReceiver(item, false)) }
      : effect,
    token,
  };
}

/** A record that only answers the router of its attempt, and keeps late messages from taking effect. */
export function closedRecord(id: ItemId, place: StoragePlace, vote: Vote): ItemRecord {
  return { id, place, vote, attempt: undefined, lock: undefined };
}

export function isPrepared(record: ItemRecord | undefined): record is PreparedRecord {
  return record?.lock !== undefined;
}

/** The size of a record's objects in memory, roughly, in bytes. */
const OVERHEAD_BYTES = 400;
const PLACE_BYTES = 12;

export function recordBytes({ vote, attempt, lock }: ItemRecord): number {
  const item = lock?.effect?.kind === 'put' ? jsonLengthOf(lock.effect.item) : 0;
  const places = PLACE_BYTES * (attempt?.places.length ?? 0);
  return OVERHEAD_BYTES + vote.outcome.length + places + 2 * (lock?.key.length ?? 0) + item;
}

const EFFECTS = [undefined, 'delete', 'put'] as const;

export function writeRecord(writer: ByteWriter, record: ItemRecord): void {
  const { id, place, vote, attempt, lock } = record;
  writeItemId(writer, id);
  writePlace(writer, place);
  writeVote(writer, vote).boolean(attempt !== undefined);
  if (attempt) writeAttempt(writer, attempt);
  if (!lock) return;
  const { key, effect, token } = lock;
  writer.bytes(key).u8(EFFECTS.indexOf(effect?.kind));
  if (effect?.kind === 'put') writeStoredItem(writer, effect.item);
  writeRequestToken(writer, token);
}

/** The bytes are copies. Throws `MalformedError`. */
export function readRecord(reader: ByteReader): ItemRecord {
  const id = readItemId(reader);
  const place = readPlace(reader);
  const vote = readVote(reader);
  const attempt = reader.boolean() ? readAttempt(reader) : undefined;
  const lock =
    vote.kind === 'prepared'
      ? lockOf(reader.bytes(), readEffect(reader), readRequestToken(reader))
      : undefined;
  return { id, place, vote: { ...vote, outcome: new Uint8Array(vote.outcome) }, attempt, lock };
}

function readEffect(reader: ByteReader): WriteEffect | undefined {
  const kind = EFFECTS[reader.u8()];
  if (kind !== 'put') return kind && { kind };
  return { kind, item: readStoredItem(reader) };
}
