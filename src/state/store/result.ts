import { ByteReader, ByteWriter, MalformedError } from '../../base/bytes/index.ts';
import { readList, readWriteOutcome, type WriteOutcome, writeWriteOutcome } from '../item/index.ts';
import { readVote, type Vote, writeVote } from './ledger/vote.ts';

/**
 * The result of applying a command. It always has the group's session time, from which routers compute deadlines.
 * - `done`: for a write, `outcome` is there, and for a batch `members`.
 * - `wrong-shard`: the group does not serve the shard under this epoch, and the sender needs a newer map (S2).
 * - `expired`: the deadline is past, or so far ahead that the session could be forgotten before it. Nothing was done.
 * - `answered`: the router said earlier that it has this response, so that this is a late duplicate. Nothing was done.
 * - `sessions-full`: there is no room to remember the response. Nothing was done (S1).
 * - `locked`: a transaction has locked the item. Nothing was done, and the leader proposes the command again later.
 * - `too-heavy`: the stored items are too large to be prepared by one command, or the leader has no room for a whole batch. Nothing was done.
 * - `superseded`: a retry of the client's call has got a response, which is forgotten by now. Nothing was done (S8).
 * - `voted`: the response to the commands of transactions.
 */
export type CommandResult =
  | {
      readonly kind: 'done';
      readonly sessionTime: number;
      readonly outcome: WriteOutcome | undefined;
      /** The timestamp of the change, if its table is archived. */
      readonly stamp?: number | undefined;
      /** Undefined for a member that was left out. */
      readonly members?: readonly (MemberOutcome | undefined)[];
    }
  | { readonly kind: 'voted'; readonly sessionTime: number; readonly votes: readonly Vote[] }
  | {
      readonly kind:
        | 'wrong-shard'
        | 'expired'
        | 'answered'
        | 'sessions-full'
        | 'locked'
        | 'too-heavy'
        | 'superseded';
      readonly sessionTime: number;
    };

export interface MemberOutcome {
  readonly outcome: WriteOutcome;
  readonly stamp: number | undefined;
}

/** The length of status and session time. The outcome follows them. */
const HEADER_BYTES = 9;
/** A timestamp follows this byte, with which no outcome begins. It is remembered as a part of the outcome. */
const HAS_TIMESTAMP = 0x7f;
/** This byte precedes the outcomes of a batch, each with its length, which is 0 if there is none. */
const BATCH = 0x7e;

const STATUSES = [
  'done',
  'wrong-shard',
  'expired',
  'answered',
  'sessions-full',
  'locked',
  'voted',
  'too-heavy',
  'superseded',
] as const;

const resultWriter = new ByteWriter(256);

export function encodeResult(result: CommandResult): Uint8Array {
  const writer = resultWriter.reset().u8(STATUSES.indexOf(result.kind)).u64(result.sessionTime);
  if (result.kind === 'done' && result.stamp) writer.u8(HAS_TIMESTAMP).varint(result.stamp);
  if (result.kind === 'done' && result.outcome) writeWriteOutcome(writer, result.outcome);
  if (result.kind === 'voted') {
    writer.varint(result.votes.length);
    for (const vote of result.votes) writeVote(writer, vote);
  }
  return writer.take();
}

/** The bytes that {@link outcomeOf} gives for the result of a single write. */
export function encodeOutcome(outcome: WriteOutcome, stamp: number | undefined): Uint8Array {
  const writer = resultWriter.reset();
  if (stamp) writer.u8(HAS_TIMESTAMP).varint(stamp);
  writeWriteOutcome(writer, outcome);
  return writer.take();
}

export function encodeBatchResult(
  sessionTime: number,
  outcomes: readonly (Uint8Array | undefined)[],
): Uint8Array {
  const writer = resultWriter.reset().u8(STATUSES.indexOf('done')).u64(sessionTime);
  writer.u8(BATCH).varint(outcomes.length);
  for (const outcome of outcomes) {
    if (outcome) writer.bytes(outcome);
    else writer.varint(0);
  }
  return writer.take();
}

export function isLockedResult(result: Uint8Array): boolean {
  return STATUSES[result[0] as number] === 'locked';
}

/** The bytes of the outcome in an encoded `done`, as a view. {@link encodeAgain} makes a result of them. */
export function outcomeOf(result: Uint8Array): Uint8Array {
  return result.subarray(HEADER_BYTES);
}

/** The `done` of an outcome that {@link outcomeOf} gave, at another session time. */
export function encodeRepeatedResult(sessionTime: number, outcome: Uint8Array): Uint8Array {
  return resultWriter.reset().u8(STATUSES.indexOf('done')).u64(sessionTime).raw(outcome).take();
}

/** Throws {@link MalformedError}. */
export function decodeResult(bytes: Uint8Array): CommandResult {
  const reader = new ByteReader(bytes);
  const status = reader.u8();
  const kind = STATUSES[status];
  const sessionTime = reader.u64();
  if (kind === undefined) throw new MalformedError(`result status ${status}`);
  if (kind === 'voted')
    return { kind, sessionTime, votes: readList(reader, () => readVote(reader)) };
  if (kind !== 'done') return { kind, sessionTime };
  if (reader.skip(BATCH)) {
    const members = readList(reader, () => memberOf(new ByteReader(reader.bytes())));
    reader.end();
    return { kind, sessionTime, outcome: undefined, members };
  }
  const stamp = readTimestamp(reader);
  const outcome = reader.remaining > 0 ? readWriteOutcome(reader) : undefined;
  reader.end();
  return { kind, sessionTime, outcome, stamp };
}

function readTimestamp(reader: ByteReader): number | undefined {
  return reader.skip(HAS_TIMESTAMP) ? reader.varint() : undefined;
}

function memberOf(reader: ByteReader): MemberOutcome | undefined {
  if (reader.remaining === 0) return undefined;
  const stamp = readTimestamp(reader);
  const outcome = readWriteOutcome(reader);
  reader.end();
  return { outcome, stamp };
}
