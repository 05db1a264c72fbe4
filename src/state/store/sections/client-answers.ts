import type { ByteReader, ByteWriter } from '../../../base/bytes/index.ts';
import type { RetryEntry } from '../retries/retry-generation.ts';
import { RETRY_TOKEN_BYTES } from '../retries/retry-token.ts';
import type { ClientAnswerPlace } from '../shards/move-cursor.ts';
import type { ShardSection } from './section.ts';

/** The number of remembered responses that one part scans. They include those for other shards of the group. */
const SCANNED_MAX = 2_000;
/** The size of a remembered response besides its outcome, at most, in bytes. */
const OVERHEAD_BYTES = 48;

/** The responses that clients may ask for again, by retry token (S1). */
export const clientAnswers = answersIn('retries');
/** The tokens of committed transactions (T7). */
export const requestTokens = answersIn('tokens');
/** The tokens of retried calls (S8). */
export const retriedCalls = answersIn('retried');

function answersIn(
  kind: 'retries' | 'tokens' | 'retried',
): ShardSection<ClientAnswerPlace, RetryEntry> {
  return {
    writePiece(writer: ByteWriter, { token, table, hash, outcome }: RetryEntry): void {
      writer.raw(token).varint(table).u32(hash.high).u32(hash.low).bytes(outcome);
    },

    readPiece(reader: ByteReader): RetryEntry {
      return {
        token: reader.raw(RETRY_TOKEN_BYTES),
        table: reader.varint(),
        hash: { high: reader.u32(), low: reader.u32() },
        outcome: reader.bytes(),
      };
    },

    copy({ group, state, covers }, from, part) {
      let place = from;
      let seen = 0;
      for (const { entry, generation, position } of group[kind].entries(state, from, covers)) {
        const bytes = entry ? OVERHEAD_BYTES + entry.outcome.length : 0;
        if (!part.takes(bytes) || seen++ === SCANNED_MAX) return { place, isDone: false };
        place = { generation, position };
        if (!entry) continue;
        part.pieces.push(entry);
        part.count(bytes);
      }
      return { place, isDone: true };
    },

    take(pieces, { group, state, writes }) {
      group[kind].adopt(pieces, state, writes);
    },
  };
}
