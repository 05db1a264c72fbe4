import type { SegmentRecord } from '../../../state/controller/index.ts';
import { optional, required, structure } from '../decode/collections.ts';
import { integer, oneOf, string } from '../decode/shape.ts';
import { jsonBytes } from '../encode/body.ts';
import { describeKey } from '../encode/table-description.ts';
import { validationError } from '../errors.ts';
import { operation } from '../request/operation.ts';
import {
  bornAtIn,
  END_POSITION,
  sequenceNumberOf,
  shardIdOf,
  streamArn,
  streamLabel,
} from '../stream-names.ts';
import { describedStream, positionAfter } from '../streams/find.ts';

const SHARDS_MAX = 100;

export const shardId = string({ min: 28, max: 65 });

const input = structure('DescribeStreamInput', {
  StreamArn: required(string()),
  Limit: optional(integer({ min: 1 })),
  ExclusiveStartShardId: optional(shardId),
  ShardFilter: optional(
    structure('ShardFilter', { Type: optional(oneOf('CHILD_SHARDS')), ShardId: optional(shardId) }),
  ),
});

export const describeStream = operation('DescribeStream', input, async (parameters, call) => {
  const {
    ExclusiveStartShardId: after = '',
    ShardFilter: filter,
    Limit: limit = SHARDS_MAX,
  } = parameters;
  if (filter && (filter.Type === undefined || filter.ShardId === undefined))
    throw validationError('A ShardFilter must have a Type and a ShardId');
  const stream = await describedStream(call, parameters.StreamArn);
  const { partitionKey, sortKey } = stream;
  const parentId = filter?.ShardId;
  const found =
    parentId === undefined
      ? stream.segments
      : call.database.streams.segments
          .children(stream, bornAtIn(parentId))
          .filter(({ parent }) => parent && shardIdOf(parent) === parentId);
  const start = positionAfter(found, after);
  const end = start + Math.min(limit, SHARDS_MAX);
  const page = found.slice(start, end).map(describeShard);
  const isCreating = call.database.streams.tableOf(stream)?.status === 'CREATING';
  return jsonBytes({
    StreamDescription: {
      StreamArn: streamArn(call.arnScope, stream),
      StreamLabel: streamLabel(stream),
      StreamStatus: isCreating ? 'ENABLING' : stream.status,
      StreamViewType: stream.view,
      CreationRequestDateTime: stream.createdAt / 1000,
      TableName: stream.tableName,
      KeySchema: describeKey(sortKey ? [partitionKey, sortKey] : [partitionKey]),
      Shards: page,
      LastEvaluatedShardId: found.length > end ? page.at(-1)?.ShardId : undefined,
    },
  });
});

function describeShard(segment: SegmentRecord) {
  const { parent, state } = segment;
  return {
    ShardId: shardIdOf(segment),
    SequenceNumberRange: {
      StartingSequenceNumber: sequenceNumberOf(segment, 1),
      EndingSequenceNumber:
        state === 'closed' ? sequenceNumberOf(segment, END_POSITION) : undefined,
    },
    ParentShardId: parent && shardIdOf(parent),
  };
}
