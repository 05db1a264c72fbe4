import { crc32c, utf8 } from '../../base/bytes/index.ts';
import type { SegmentRecord, ShardEpoch, Stream } from '../../state/controller/index.ts';
import { type ArnScope, REGION } from '../policy/index.ts';

// The texts by which clients know streams, their shards and their records.

/** The Kinesis adapter for DynamoDB Streams accepts only regions of AWS, and `ddblocal`. Requests may name any. */
export function streamRegion({ region }: ArnScope): string {
  return region === REGION ? 'ddblocal' : region;
}

const ARN =
  /^arn:aws[a-z-]*:dynamodb:[^:]*:[^:]*:table\/([a-zA-Z0-9_.-]{3,255})\/stream\/([\w:.-]{1,64})$/;

export type StreamName = Pick<Stream, 'tableName' | 'createdAt'>;

/** `2026-12-25T12:00:00.000` */
export function streamLabel({ createdAt }: Pick<Stream, 'createdAt'>): string {
  // biome-ignore lint/style/noRestrictedGlobals: this formats a given time, and reads no clock
  return new Date(createdAt).toISOString().slice(0, -1);
}

export function streamArn(arnScope: ArnScope, stream: StreamName): string {
  return `arn:aws:dynamodb:${streamRegion(arnScope)}:${arnScope.account}:table/${stream.tableName}/stream/${streamLabel(stream)}`;
}

/** Undefined if the text is not the ARN of a stream. */
export function partsOfArn(
  arn: string,
): { readonly tableName: string; readonly label: string } | undefined {
  const [, tableName, label] = ARN.exec(arn) ?? [];
  return tableName === undefined || label === undefined ? undefined : { tableName, label };
}

/** Consumers read the second field as the creation time. No two segments of a stream have the same. */
export function shardIdOf({ bornAt, shard }: Pick<SegmentRecord, 'bornAt' | 'shard'>): string {
  return `shardId-${digits(bornAt, 20)}-${shard.toString(16).padStart(8, '0')}`;
}

/** The creation time in a ShardId. NaN if the text has none. */
export function bornAtIn(shardId: string): number {
  return Number(shardId.split('-')[1]);
}

/** The position in the EndingSequenceNumber of a closed shard. The map does not know that of its last record. */
export const END_POSITION = 10 ** 15 - 1;

/**
 * Sequence numbers have one width and no leading zero, so that they sort as numbers and as texts. The epoch comes first: those of a child
 * are above those of its parent. The shard makes them unique.
 */
export function sequenceNumberOf({ shard, epoch }: ShardEpoch, position: number): string {
  return `1${digits(epoch, 9)}${digits(position, 15)}${digits(shard, 10)}`;
}

/** Undefined if the text is not a sequence number of this segment. */
export function parseSequenceNumber(text: string, segment: ShardEpoch): number | undefined {
  const position = /^\d{35}$/.test(text) ? Number(text.slice(10, 25)) : undefined;
  return position !== undefined && sequenceNumberOf(segment, position) === text
    ? position
    : undefined;
}

/** 32 hexadecimal digits, unique in the cluster. */
export function eventIdOf(stream: Stream, { shard, epoch }: ShardEpoch, position: number): string {
  const hex = (number: number, length: number) => number.toString(16).padStart(length, '0');
  return `${hex(stream.id, 8)}${hex(shard, 8)}${hex(epoch, 5)}${hex(position, 11)}`;
}

/** All that GetRecords needs, so that any node can continue the read (Y6). */
export interface ShardIterator extends ShardEpoch {
  readonly arn: string;
  readonly stream: number;
  /** The position of the last record that was read. Undefined: the oldest record that is kept comes next, whichever that is by then. */
  readonly after: number | undefined;
  /** Milliseconds since the Unix epoch. */
  readonly issuedAt: number;
}

const ITERATOR =
  /^([^|]+)\|1\|(\d{1,15})\|(\d{1,15})\|(\d{1,15})\|(\d{0,15})\|(\d{1,15})\|\d{0,35}\|[0-9a-f]{1,8}$/;

/**
 * The checksum is against mistakes. An iterator gives no rights, since every request with it is authorized.
 *
 * The field before the checksum is the sequence number of the record before the iterator, if there is one. Triggers keep it as their checkpoint
 * in a shard from which they have got no record, since the iterator itself expires (triggers/shard-reader.ts).
 */
export function encodeIterator({
  arn,
  stream,
  shard,
  epoch,
  after,
  issuedAt,
}: ShardIterator): string {
  const sequence = after ? sequenceNumberOf({ shard, epoch }, after) : '';
  const text = [arn, 1, stream, shard, epoch, after ?? '', issuedAt, sequence].join('|');
  return `${text}|${crc32c(utf8(text)).toString(16)}`;
}

/** Undefined if {@link encodeIterator} has not made the text. */
export function decodeIterator(text: string): ShardIterator | undefined {
  const [, arn, stream, shard, epoch, after, issuedAt] = ITERATOR.exec(text) ?? [];
  if (arn === undefined) return undefined;
  const iterator = {
    arn,
    stream: Number(stream),
    shard: Number(shard),
    epoch: Number(epoch),
    after: after === '' ? undefined : Number(after),
    issuedAt: Number(issuedAt),
  };
  return encodeIterator(iterator) === text ? iterator : undefined;
}

function digits(number: number, length: number): string {
  return String(number).padStart(length, '0');
}
