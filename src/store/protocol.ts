import { ByteReader, type ByteWriter, copyBytes, MalformedError } from '../bytes/index.ts';
import {
  type PageOperation,
  type PageOutcome,
  readList,
  readPageOperation,
  readPageOutcome,
  type StoredItem,
  writePageOperation,
  writePageOutcome,
} from '../item/index.ts';
import { readChanges, type StoredChange, writeChanges } from './pending-changes.ts';
import { type MoveCursor, readMoveCursor, writeMoveCursor } from './sections/sections.ts';
import { type ItemVersions, readItemVersions, writeItemVersions } from './transactions/reads.ts';

/** Reads one page of one shard. */
export interface PageQuery {
  readonly shard: number;
  readonly epoch: number;
  readonly operation: PageOperation;
}

/**
 * The requests of a router to a replica of a data group, and the replies. A replica on the router's own node gets the same messages,
 * without encoding.
 */
export type GroupRequest =
  /** Asks the leader to propose an encoded command (commands/envelope.ts). The receiver takes over its bytes. */
  | { readonly kind: 'propose'; readonly group: number; readonly command: Uint8Array }
  | {
      readonly kind: 'read';
      readonly group: number;
      readonly shard: number;
      readonly epoch: number;
      readonly key: Uint8Array;
      readonly consistent: boolean;
    }
  | {
      readonly kind: 'page';
      readonly group: number;
      readonly query: PageQuery;
      readonly consistent: boolean;
    }
  /**
   * Asks the leader for the part of a shard that begins at the cursor. The group that fetches the shard needs it (sections/shard-part.ts).
   */
  | {
      readonly kind: 'part';
      readonly group: number;
      readonly shard: number;
      readonly epoch: number;
      readonly cursor: MoveCursor;
      /** The size of the part, roughly, since an item is never divided. */
      readonly bytesMax: number;
    }
  /**
   * Asks the leader for what global indexes have yet to take in of a shard that it has fenced: some changes after the one with this id. Only
   * in clusters of level 2 or higher.
   */
  | {
      readonly kind: 'changes';
      readonly group: number;
      readonly shard: number;
      readonly epoch: number;
      /** Empty: from the first one on. */
      readonly after: Uint8Array;
      /** The size of the answer, roughly, since a change is never divided. */
      readonly bytesMax: number;
    }
  /** Reads items consistently at one entry of the log, or only their versions (T5). Only in clusters of level 2 or higher. */
  | {
      readonly kind: 'items';
      readonly group: number;
      readonly keys: readonly Uint8Array[];
      readonly withItems: boolean;
    }
  /** Asks for the number and size of the items that the group has of a table. */
  | { readonly kind: 'statistics'; readonly group: number; readonly table: number }
  /**
   * Asks the leader for capacity units of a table, which gets `rate` of them a second. Only in clusters of level 2 or higher.
   */
  | {
      readonly kind: 'take-units';
      readonly group: number;
      readonly table: number;
      readonly use: 'read' | 'write';
      readonly rate: number;
      readonly wanted: number;
    };

/** The resources for whose lack a request is refused. The wire has their positions, so a new one goes to the end. */
const OVERLOAD_REASONS = [
  'table-writes',
  'stored-responses',
  'transactions',
  'lock-queue',
  'replication',
  'network',
  'unknown-command',
  'resharding',
] as const;

export type OverloadReason = (typeof OVERLOAD_REASONS)[number];

export type GroupReply =
  /** An encoded {@link CommandResult}. */
  | { readonly kind: 'result'; readonly result: Uint8Array }
  /** The same for `prepare`, with the highest age of a transaction that the leader has seen. */
  | { readonly kind: 'votes'; readonly result: Uint8Array; readonly age: number }
  | { readonly kind: 'items'; readonly versions: ItemVersions }
  /** The request has waited for a transaction in vain, and nothing was done. */
  | { readonly kind: 'locked' }
  | { readonly kind: 'item'; readonly item: StoredItem | undefined }
  | { readonly kind: 'page'; readonly page: PageOutcome }
  | { readonly kind: 'statistics'; readonly items: number; readonly bytes: number }
  | { readonly kind: 'units'; readonly units: number }
  /** An encoded {@link ShardPart}. `caughtUp` says that there is no more for now, and that the shard is not fenced. */
  | { readonly kind: 'part'; readonly part: Uint8Array; readonly caughtUp: boolean }
  /** Without any change, there are no more. */
  | { readonly kind: 'changes'; readonly changes: readonly StoredChange[] }
  /** The change log no longer has all changes that the copy needs to go on at the cursor. */
  | { readonly kind: 'begin-anew' }
  /** Nothing was done. `leader` is the name of a node, or empty if the leader is not known. */
  | { readonly kind: 'not-leader'; readonly leader: string }
  | { readonly kind: 'wrong-shard' }
  /** The request was refused early, and nothing was done (S4). The reason is sent only in clusters of level 4 or higher. */
  | { readonly kind: 'overloaded'; readonly reason?: OverloadReason }
  /** The same, because this global index has to take in many changes first (I6). Only in clusters of level 2 or higher. */
  | { readonly kind: 'index-behind'; readonly index: string }
  /** The same, because the disk of this node is full. Only in clusters of level 2 or higher. */
  | { readonly kind: 'disk-full'; readonly node: string }
  /** It is not known whether the request took effect: leadership was lost, the node stops, or the connection broke. */
  | { readonly kind: 'unknown' };

const REQUESTS = {
  propose: 1,
  read: 2,
  page: 3,
  statistics: 4,
  part: 5,
  changes: 6,
  'take-units': 7,
  items: 8,
} as const;
const REPLIES = [
  'result',
  'item',
  'page',
  'statistics',
  'not-leader',
  'wrong-shard',
  'overloaded',
  'unknown',
  'part',
  'begin-anew',
  'index-behind',
  'units',
  'changes',
  'disk-full',
  'votes',
  'items',
  'locked',
] as const;

export function writeGroupRequest(writer: ByteWriter, request: GroupRequest): void {
  writer.u8(REQUESTS[request.kind]).varint(request.group);
  switch (request.kind) {
    case 'propose':
      writer.raw(request.command);
      break;
    case 'read':
      writer
        .varint(request.shard)
        .varint(request.epoch)
        .boolean(request.consistent)
        .raw(request.key);
      break;
    case 'page':
      writer.varint(request.query.shard).varint(request.query.epoch).boolean(request.consistent);
      writePageOperation(writer, request.query.operation);
      break;
    case 'items':
      writer.boolean(request.withItems).varint(request.keys.length);
      for (const key of request.keys) writer.bytes(key);
      break;
    case 'statistics':
      writer.varint(request.table);
      break;
    case 'part':
      writer.varint(request.shard).varint(request.epoch);
      writeMoveCursor(writer, request.cursor);
      writer.varint(request.bytesMax);
      break;
    case 'take-units':
      writer.varint(request.table).boolean(request.use === 'write');
      writer.varint(request.rate).varint(request.wanted);
      break;
    case 'changes':
      writer.varint(request.shard).varint(request.epoch).varint(request.bytesMax);
      writer.raw(request.after);
      break;
  }
}

/** Reads to the end of the reader. Byte fields are copies. Throws {@link MalformedError}. */
export function readGroupRequest(reader: ByteReader): GroupRequest {
  const kind = reader.u8();
  const group = reader.varint();
  switch (kind) {
    case REQUESTS.propose:
      return { kind: 'propose', group, command: copyBytes(reader.raw(reader.remaining)) };
    case REQUESTS.read:
      return {
        kind: 'read',
        group,
        shard: reader.varint(),
        epoch: reader.varint(),
        consistent: reader.boolean(),
        key: copyBytes(reader.raw(reader.remaining)),
      };
    case REQUESTS.page: {
      const shard = reader.varint();
      const epoch = reader.varint();
      const consistent = reader.boolean();
      // The operation outlives the frame that it came in.
      const rest = new ByteReader(copyBytes(reader.raw(reader.remaining)));
      const operation = readPageOperation(rest);
      rest.end();
      return { kind: 'page', group, query: { shard, epoch, operation }, consistent };
    }
    case REQUESTS.items:
      return {
        kind: 'items',
        group,
        withItems: reader.boolean(),
        keys: readList(reader, () => copyBytes(reader.bytes())),
      };
    case REQUESTS.statistics:
      return { kind: 'statistics', group, table: reader.varint() };
    case REQUESTS.part:
      return {
        kind: 'part',
        group,
        shard: reader.varint(),
        epoch: reader.varint(),
        cursor: readMoveCursor(reader),
        bytesMax: reader.varint(),
      };
    case REQUESTS['take-units']:
      return {
        kind: 'take-units',
        group,
        table: reader.varint(),
        use: reader.boolean() ? 'write' : 'read',
        rate: reader.varint(),
        wanted: reader.varint(),
      };
    case REQUESTS.changes:
      return {
        kind: 'changes',
        group,
        shard: reader.varint(),
        epoch: reader.varint(),
        bytesMax: reader.varint(),
        after: copyBytes(reader.raw(reader.remaining)),
      };
    default:
      throw new MalformedError(`group request ${kind}`);
  }
}

export function writeGroupReply(writer: ByteWriter, reply: GroupReply): void {
  writer.u8(REPLIES.indexOf(reply.kind));
  switch (reply.kind) {
    case 'result':
      writer.raw(reply.result);
      break;
    case 'votes':
      writer.varint(reply.age).raw(reply.result);
      break;
    case 'items':
      writeItemVersions(writer, reply.versions);
      break;
    case 'item':
      if (reply.item) writer.varint(reply.item.size + 1).raw(reply.item.json);
      else writer.varint(0);
      break;
    case 'page':
      writePageOutcome(writer, reply.page);
      break;
    case 'statistics':
      writer.varint(reply.items).varint(reply.bytes);
      break;
    case 'part':
      writer.boolean(reply.caughtUp).raw(reply.part);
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
    case 'changes':
      writeChanges(writer, reply.changes);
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
export function readGroupReply(reader: ByteReader): GroupReply {
  const kind = REPLIES[reader.u8()];
  switch (kind) {
    case 'result':
      return { kind, result: copyBytes(reader.raw(reader.remaining)) };
    case 'votes':
      return { kind, age: reader.varint(), result: copyBytes(reader.raw(reader.remaining)) };
    case 'items':
      return {
        kind,
        versions: readItemVersions(new ByteReader(copyBytes(reader.raw(reader.remaining)))),
      };
    case 'item': {
      const size = reader.varint();
      if (size === 0) return { kind, item: undefined };
      return { kind, item: { size: size - 1, json: copyBytes(reader.raw(reader.remaining)) } };
    }
    case 'page': {
      const rest = new ByteReader(copyBytes(reader.raw(reader.remaining)));
      const page = readPageOutcome(rest);
      rest.end();
      return { kind, page };
    }
    case 'statistics':
      return { kind, items: reader.varint(), bytes: reader.varint() };
    case 'part':
      return { kind, caughtUp: reader.boolean(), part: copyBytes(reader.raw(reader.remaining)) };
    case 'not-leader':
      return { kind, leader: reader.text() };
    case 'index-behind':
      return { kind, index: reader.text() };
    case 'disk-full':
      return { kind, node: reader.text() };
    case 'units':
      return { kind, units: reader.varint() };
    case 'changes':
      return {
        kind,
        changes: readChanges(new ByteReader(copyBytes(reader.raw(reader.remaining)))),
      };
    case 'overloaded': {
      const reason = reader.remaining > 0 ? OVERLOAD_REASONS[reader.u8()] : undefined;
      return reason ? { kind, reason } : { kind };
    }
    case 'begin-anew':
    case 'wrong-shard':
    case 'locked':
    case 'unknown':
      return { kind };
    default:
      throw new MalformedError('group reply of an unknown kind');
  }
}
