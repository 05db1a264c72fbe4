import {
  type ByteReader,
  type ByteWriter,
  copyBytes,
  MalformedError,
} from '../../base/bytes/index.ts';
import { invariant } from '../../base/invariant/index.ts';
import { QUERY_KINDS, type QueryReply, type QueryRequest, queryKindOf } from './queries/kinds.ts';

/**
 * The requests of a router to a replica of a data group, and the replies. A replica on the router's own node gets the same messages,
 * without encoding.
 */
export type GroupRequest =
  /** Asks the leader to propose an encoded command (commands/envelope.ts). The receiver takes ownership of its bytes. */
  | { readonly kind: 'propose'; readonly group: number; readonly command: Uint8Array }
  | QueryRequest
  /**
   * Asks the leader for capacity units of a table, which gets `rate` of them a second.
   */
  | {
      readonly kind: 'take-units';
      readonly group: number;
      readonly table: number;
      readonly use: 'read' | 'write';
      readonly rate: number;
      readonly wanted: number;
      /** From level 11 on: the units are those of a caller's account, and not of `table`. It has used `owed` more than it had taken. */
      readonly caller?: { readonly account: string; readonly owed: number } | undefined;
    };

/** The resources whose exhaustion causes a refusal. The wire format encodes their positions, so new values must be appended. */
const OVERLOAD_REASONS = [
  'table-writes',
  'stored-responses',
  'transactions',
  'lock-queue',
  'replication',
  'network',
  'unknown-command',
  'resharding',
  'disk-reads',
  'journal-flush',
  'searches',
  'stream-full',
] as const;

export type OverloadReason = (typeof OVERLOAD_REASONS)[number];

export type GroupReply =
  /** An encoded {@link CommandResult}. */
  | { readonly kind: 'result'; readonly result: Uint8Array }
  /** The result of `prepare`, with the highest age of a transaction that the leader has seen. */
  | { readonly kind: 'votes'; readonly result: Uint8Array; readonly age: number }
  | QueryReply
  /** The request has timed out while waiting for a transaction, and nothing was done. */
  | { readonly kind: 'locked' }
  | { readonly kind: 'units'; readonly units: number }
  /** The change log no longer has all changes that the copy needs to resume at the cursor. */
  | { readonly kind: 'begin-anew' }
  /** Nothing was done. `leader` is the name of a node, or empty if the leader is not known. */
  | { readonly kind: 'not-leader'; readonly leader: string }
  | { readonly kind: 'wrong-shard' }
  /** The request was refused early, and nothing was done (S4). */
  | {
      readonly kind: 'overloaded';
      readonly reason?: OverloadReason;
      /** The request fits into no frame. Only its own node says so, so that this is never sent. */
      readonly isTooLarge?: true;
    }
  /** The request was refused early because this global index has to apply many changes first (I6). */
  | { readonly kind: 'index-behind'; readonly index: string }
  /** The request was refused early because the disk of this node is full. */
  | { readonly kind: 'disk-full'; readonly node: string }
  /** It is not known whether the request took effect: leadership was lost, the node stops, or the connection broke. */
  | { readonly kind: 'unknown' };

/** The numbers on the wire. Queries and their replies have the others. */
const PROPOSE = 1;
const TAKE_UNITS = 7;
const REPLIES = {
  result: 0,
  'not-leader': 4,
  'wrong-shard': 5,
  overloaded: 6,
  unknown: 7,
  'begin-anew': 9,
  'index-behind': 10,
  units: 11,
  'disk-full': 13,
  votes: 14,
  locked: 16,
} as const;

const QUERIES = new Map(QUERY_KINDS.map((kind) => [kind.code, kind]));
const QUERY_REPLIES = new Map(QUERY_KINDS.map(({ reply }) => [reply.kind, reply]));
const QUERY_REPLY_CODES = new Map(QUERY_KINDS.map(({ reply }) => [reply.code, reply]));
const REPLY_KINDS = new Map(
  Object.entries(REPLIES).map(([kind, code]) => [code as number, kind as keyof typeof REPLIES]),
);
invariant(
  new Set([...QUERIES.keys(), PROPOSE, TAKE_UNITS]).size === QUERY_KINDS.length + 2 &&
    new Set([...QUERY_REPLY_CODES.keys(), ...REPLY_KINDS.keys()]).size ===
      QUERY_KINDS.length + REPLY_KINDS.size,
  'two kinds of requests or replies have the same number',
);

export function writeGroupRequest(writer: ByteWriter, request: GroupRequest): void {
  if (request.kind === 'propose') {
    writer.u8(PROPOSE).varint(request.group).raw(request.command);
  } else if (request.kind === 'take-units') {
    writer.u8(TAKE_UNITS).varint(request.group);
    writer.varint(request.table).boolean(request.use === 'write');
    writer.varint(request.rate).varint(request.wanted);
    if (request.caller) writer.text(request.caller.account).varint(request.caller.owed);
  } else {
    const kind = queryKindOf(request);
    kind.write(writer.u8(kind.code).varint(request.group), request);
  }
}

/** Reads to the end of the reader. Byte fields are copies. Throws {@link MalformedError}. */
export function readGroupRequest(reader: ByteReader): GroupRequest {
  const code = reader.u8();
  const group = reader.varint();
  if (code === PROPOSE) {
    return { kind: 'propose', group, command: copyBytes(reader.raw(reader.remaining)) };
  }
  if (code === TAKE_UNITS) {
    return {
      kind: 'take-units',
      group,
      table: reader.varint(),
      use: reader.boolean() ? 'write' : 'read',
      rate: reader.varint(),
      wanted: reader.varint(),
      ...(reader.remaining > 0 && { caller: { account: reader.text(), owed: reader.varint() } }),
    };
  }
  const kind = QUERIES.get(code);
  if (!kind) throw new MalformedError(`group request ${code}`);
  return kind.read(reader, group);
}

function isOfQuery(reply: GroupReply): reply is QueryReply {
  return !(reply.kind in REPLIES);
}

export function writeGroupReply(writer: ByteWriter, reply: GroupReply): void {
  if (isOfQuery(reply)) {
    const codec = QUERY_REPLIES.get(reply.kind);
    codec?.write(writer.u8(codec.code), reply);
    return;
  }
  writer.u8(REPLIES[reply.kind]);
  switch (reply.kind) {
    case 'result':
      writer.raw(reply.result);
      break;
    case 'votes':
      writer.varint(reply.age).raw(reply.result);
      break;
    case 'not-leader':
      writer.text(reply.leader);
      break;
    case 'index-behind':
      writer.text(reply.index);
      break;
    case 'disk-full':
      writer.text(reply.node);
      break;
    case 'units':
      writer.varint(reply.units);
      break;
    case 'overloaded':
      if (reply.reason) writer.u8(OVERLOAD_REASONS.indexOf(reply.reason));
      break;
    case 'begin-anew':
    case 'wrong-shard':
    case 'locked':
    case 'unknown':
      break;
  }
}

/** Reads to the end of the reader. Byte fields are copies. Throws {@link MalformedError}. */
export function readGroupReply(reader: ByteReader, code = reader.u8()): GroupReply {
  const kind = REPLY_KINDS.get(code);
  switch (kind) {
    case 'result':
      return { kind, result: copyBytes(reader.raw(reader.remaining)) };
    case 'votes':
      return { kind, age: reader.varint(), result: copyBytes(reader.raw(reader.remaining)) };
    case 'not-leader':
      return { kind, leader: reader.text() };
    case 'index-behind':
      return { kind, index: reader.text() };
    case 'disk-full':
      return { kind, node: reader.text() };
    case 'units':
      return { kind, units: reader.varint() };
    case 'overloaded': {
      const reason = reader.remaining > 0 ? OVERLOAD_REASONS[reader.u8()] : undefined;
      return reason ? { kind, reason } : { kind };
    }
    case 'begin-anew':
    case 'wrong-shard':
    case 'locked':
    case 'unknown':
      return { kind };
    case undefined: {
      const codec = QUERY_REPLY_CODES.get(code);
      if (!codec) throw new MalformedError('group reply of an unknown kind');
      return codec.read(reader, 0);
    }
  }
}
