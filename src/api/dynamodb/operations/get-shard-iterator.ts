import type { SegmentBounds } from '../../../cluster/router/index.ts';
import {
  hasRolloverTag,
  ROLLOVER_TAG,
  type SegmentRecord,
  type Stream,
  type Table,
} from '../../../state/controller/index.ts';
import type { Call } from '../call.ts';
import { optional, required, structure } from '../decode/collections.ts';
import { type Decoded, oneOf, string, timestamp } from '../decode/shape.ts';
import { jsonBytes } from '../encode/body.ts';
import { ApiError, invalidValue, validationError } from '../errors.ts';
import { failureError } from '../plan/table.ts';
import { operation } from '../request/operation.ts';
import { END_POSITION, encodeIterator, parseSequenceNumber, streamArn } from '../stream-names.ts';
import { findSegment, segmentNamed, trimmedError } from '../streams/find.ts';
import { shardId } from './describe-stream.ts';

/** The tolerated clock skew of a client that asks for the current time. */
const AHEAD_MS_MAX = 1_000;

const input = structure('GetShardIteratorInput', {
  StreamArn: required(string()),
  ShardId: required(shardId),
  ShardIteratorType: required(
    oneOf('TRIM_HORIZON', 'LATEST', 'AT_SEQUENCE_NUMBER', 'AFTER_SEQUENCE_NUMBER', 'AT_TIMESTAMP'),
  ),
  SequenceNumber: optional(string({ min: 21, max: 40 })),
  Timestamp: optional(timestamp()),
});

type Parameters = Decoded<typeof input>;

export const getShardIterator = operation('GetShardIterator', input, async (parameters, call) => {
  const { StreamArn: arn, ShardId: id } = parameters;
  checkPlace(parameters, call.database.streams.now());
  const { stream, segment } = await findSegment(call, { arn }, (one) => segmentNamed(one, id));
  if (!segment)
    throw new ApiError(
      'ResourceNotFoundException',
      'Requested resource not found: Shard does not exist',
    );
  const { after, hasGap } = await positionOf(parameters, stream, segment, call);
  const { shard, epoch } = segment;
  const issuedAt = call.database.streams.now();
  return jsonBytes({
    ShardIterator: encodeIterator({
      arn: streamArn(call.arnScope, stream),
      stream: stream.id,
      shard,
      epoch,
      after,
      issuedAt,
    }),
    // No SDK knows this member. Triggers that begin at a time report the loss.
    RecordsTrimmed: hasGap,
  });
});

/** Throws ValidationException unless the request names a place in the way that its type needs. */
function checkPlace(
  { ShardIteratorType: type, SequenceNumber, Timestamp }: Parameters,
  now: number,
): void {
  const isByNumber = type.endsWith('_SEQUENCE_NUMBER');
  const isByTime = type === 'AT_TIMESTAMP';
  if (isByNumber && SequenceNumber === undefined)
    throw validationError(`A SequenceNumber must be specified for the ShardIteratorType ${type}`);
  if (!isByNumber && SequenceNumber !== undefined)
    throw invalidValue('SequenceNumber should not be passed for this iterator type');
  if (!isByTime && Timestamp !== undefined)
    throw invalidValue('Timestamp should not be passed for this iterator type');
  if (isByTime && !Timestamp)
    throw invalidValue('Valid timestamp must be provided when the iterator type is AT_TIMESTAMP');
  if (Timestamp && Timestamp * 1000 > now + AHEAD_MS_MAX)
    throw invalidValue('Timestamp parameter cannot be greater than the current timestamp');
}

/** See `ShardIterator.after`. */
async function positionOf(
  {
    ShardIteratorType: type,
    SequenceNumber: sequence,
    Timestamp: seconds = 0,
    ShardId: id,
  }: Parameters,
  stream: Stream,
  segment: SegmentRecord,
  { database }: Call,
): Promise<{ readonly after: number | undefined; readonly hasGap?: true | undefined }> {
  if (type === 'TRIM_HORIZON') return { after: undefined };
  const time = Math.max(0, Math.round(seconds * 1000));
  const isComplete = sequence === undefined;
  const bounds = await database.streams.bounds(stream, segment, { time, isComplete });
  if (bounds.kind !== 'position') throw failureError(bounds);
  // A reader that wants no record of a closed shard gets no error for a gap after it.
  const end = bounds.isClosed ? END_POSITION : bounds.last;
  if (type === 'LATEST') return { after: end };
  if (sequence === undefined) {
    if (bounds.before <= bounds.trimmed) return { after: undefined, hasGap: bounds.hasGap };
    return { after: bounds.before === bounds.last ? end : bounds.before };
  }
  const position = parseSequenceNumber(sequence, segment);
  const after = afterSequence(position, type === 'AT_SEQUENCE_NUMBER', bounds);
  if (after === undefined)
    throw validationError(`Invalid SequenceNumber: ${sequence} does not belong to the shard ${id}`);
  if (after >= bounds.trimmed) return { after };
  const isOpenStart = position === 1 && !bounds.isClosed;
  throw trimmedError(isOpenStart ? adviceFor(database.streams.tableOf(stream)) : '');
}

/** In DynamoDB, a shard ends long before its first record expires. */
function adviceFor(table: Table | undefined): string {
  return table && hasRolloverTag(table)
    ? ` The table has the tag ${ROLLOVER_TAG}, so this shard will be followed by a new one. Begin at TRIM_HORIZON, or try again later.`
    : ` Shards of streams do not end by age in Flotilla, unless their table has the tag ${ROLLOVER_TAG}. Add that tag, or begin at TRIM_HORIZON.`;
}

/** Undefined: no response has had this position. */
function afterSequence(
  position: number | undefined,
  isIncluded: boolean,
  { last, isClosed }: SegmentBounds,
): number | undefined {
  if (position === END_POSITION && isClosed)
    return isIncluded ? Math.max(0, last - 1) : END_POSITION;
  // The StartingSequenceNumber is known before its record is there.
  if (position === undefined || position < 1 || position > Math.max(1, last)) return undefined;
  return isIncluded ? position - 1 : position;
}
