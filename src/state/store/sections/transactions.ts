import { compareItemIds, type ItemId } from '../attempt.ts';
import { type KeptFloor, readFloor, writeFloor } from '../ledger/ledger.ts';
import { type ItemRecord, readRecord, recordBytes, writeRecord } from '../ledger/record.ts';
import type { ShardSection } from './section.ts';

/** The locks, outcomes and refusals of transactions (T8). */
export const transactions: ShardSection<ItemId, ItemRecord | KeptFloor> = {
  isLast: true,

  writePiece(writer, piece) {
    if ('vote' in piece) writeRecord(writer.boolean(true), piece);
    else writeFloor(writer.boolean(false), piece);
  },

  readPiece: (reader) => (reader.boolean() ? readRecord(reader) : readFloor(reader)),

  copy({ group: { ledger, sessions }, covers }, from, part) {
    // Records may be forgotten between two parts. So each part has the floors that explain which records it lacks.
    for (const floor of ledger.floors(sessions.time)) part.pieces.push(floor);
    const records = ledger.recordsIn(covers).filter(({ id }) => compareItemIds(id, from) > 0);
    let place = from;
    for (const record of records.sort((a, b) => compareItemIds(a.id, b.id))) {
      if (part.isFull) return { place, isDone: false };
      place = record.id;
      part.pieces.push(record);
      part.count(recordBytes(record));
    }
    return { place, isDone: true };
  },

  take(pieces, { group: { ledger, sessions } }) {
    for (const piece of pieces) {
      if ('vote' in piece) ledger.put(piece);
      else ledger.raise(piece, sessions.time, piece.lifeMs);
    }
  },

  purge({ group: { ledger }, owns }, place) {
    for (const { id } of ledger.recordsIn(owns)) ledger.remove(id);
    return place;
  },
};
