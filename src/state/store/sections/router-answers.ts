import type { ByteReader, ByteWriter } from '../../../base/bytes/index.ts';
import { encodeRepeatedResult, outcomeOf } from '../result.ts';
import type { MovedAnswer } from '../retries/sessions.ts';
import type { RouterAnswerPlace } from '../shards/move-cursor.ts';
import type { ShardSection } from './section.ts';

/** The size of a remembered response besides its result, at most, in bytes. */
const OVERHEAD_BYTES = 48;

/** The responses that routers may ask for again, by session (S1). */
export const routerAnswers: ShardSection<RouterAnswerPlace, MovedAnswer> = {
  isLast: true,

  writePiece(writer: ByteWriter, { router, sequence, table, hash, result }: MovedAnswer): void {
    writer.u64(router).varint(sequence).varint(table).u32(hash.high).u32(hash.low).bytes(result);
  },

  readPiece(reader: ByteReader): MovedAnswer {
    return {
      router: reader.u64(),
      sequence: reader.varint(),
      table: reader.varint(),
      hash: { high: reader.u32(), low: reader.u32() },
      result: reader.bytes(),
    };
  },

  copy({ group, covers }, from, part) {
    let place = from;
    for (const answer of group.sessions.answersFor(covers, from)) {
      if (part.isFull) return { place, isDone: false };
      place = { router: answer.router, sequence: answer.sequence };
      part.pieces.push(answer);
      part.count(OVERHEAD_BYTES + answer.result.length);
    }
    return { place, isDone: true };
  },

  take(pieces, { group: { sessions } }) {
    for (const answer of pieces) {
      sessions.adopt(answer, encodeRepeatedResult(sessions.time, outcomeOf(answer.result)));
    }
  },
};
