import { type Case, cases, contains, equals, invalid, type Row, refuses } from './case.ts';
import { MADE, made, NAME } from './own-table.ts';

/**
 * The operations of DynamoDB Streams. A case cannot use the ARN or the iterator of an earlier response, so most of these are refusals.
 * test/worlds/streams.test.ts reads records. All are sent as plain HTTP; `npm run test:clients` has the SDK's client for streams.
 */

export const STREAM_OPERATIONS = [
  'ListStreams',
  'DescribeStream',
  'GetShardIterator',
  'GetRecords',
];

const VIEWS = ['KEYS_ONLY', 'NEW_IMAGE', 'OLD_IMAGE', 'NEW_AND_OLD_IMAGES'];
const arnOf = (table: string) =>
  `arn:aws:dynamodb:local:000000000000:table/${table}/stream/2020-01-01T00:00:00.000`;
const StreamArn = arnOf('missing');
const ShardId = 'shardId-00000001577836800000-00000001';
const SequenceNumber = '1'.repeat(35);
const CONSTRAINT = invalid(/failed to satisfy constraint/);
const NO_STREAM = refuses('ResourceNotFoundException', /Stream(: .* not found| does not exist)$/);
const NO_ITERATOR = invalid('Invalid ShardIterator');
const NONE = equals({ Streams: [] });
const ONE = contains({ Streams: [{ TableName: NAME }], LastEvaluatedStreamArn: null });

const streamed = (StreamViewType = 'KEYS_ONLY') => ({
  before: [made({ StreamSpecification: { StreamEnabled: true, StreamViewType } })],
  needsCluster: true,
});
const place = (ShardIteratorType: string, more = {}) => ({
  StreamArn,
  ShardId,
  ShardIteratorType,
  ...more,
});

export const streams: readonly Case[] = [
  ...cases('ListStreams', 'derived', [
    ...VIEWS.map((view): Row => [`a table with ${view}`, { TableName: NAME }, ONE, streamed(view)]),
    ['a limit that is just reached', { TableName: NAME, Limit: 1 }, ONE, streamed()],
    [
      'after a newer stream',
      { TableName: NAME, ExclusiveStartStreamArn: arnOf(NAME).replace('2020', '2999') },
      ONE,
      streamed(),
    ],
    [
      'after a later table',
      { TableName: NAME, ExclusiveStartStreamArn: arnOf('zzzz') },
      NONE,
      streamed(),
    ],
    ['a table without a stream', { TableName: NAME }, NONE, MADE],
    ['a limit of 0', { Limit: 0 }, CONSTRAINT],
    [
      'a start that is no ARN',
      { ExclusiveStartStreamArn: 'x'.repeat(40) },
      invalid(/Invalid StreamArn/),
    ],
  ]),
  ...cases('ListStreams', 'documented', [
    ['a start of 36 characters', { ExclusiveStartStreamArn: 'x'.repeat(36) }, CONSTRAINT],
    ['a start of 1025 characters', { ExclusiveStartStreamArn: 'x'.repeat(1025) }, CONSTRAINT],
  ]),
  ...cases('DescribeStream', 'derived', [
    ['a missing table', { StreamArn }, NO_STREAM],
    ['a table without a stream', { StreamArn: arnOf(NAME) }, NO_STREAM, MADE],
    ['another label', { StreamArn: arnOf(NAME) }, NO_STREAM, streamed()],
    ['a text that is no ARN', { StreamArn: 'x'.repeat(40) }, invalid('Invalid StreamArn')],
    ['no ARN', {}, CONSTRAINT],
    ['a limit of 0', { StreamArn, Limit: 0 }, CONSTRAINT],
    ['a short shard id', { StreamArn, ExclusiveStartShardId: 'x'.repeat(27) }, CONSTRAINT],
    ['a long shard id', { StreamArn, ExclusiveStartShardId: 'x'.repeat(66) }, CONSTRAINT],
    ['an unknown filter', { StreamArn, ShardFilter: { Type: 'PARENTS', ShardId } }, CONSTRAINT],
    [
      'a filter without a shard',
      { StreamArn, ShardFilter: { Type: 'CHILD_SHARDS' } },
      invalid(/ShardFilter/),
    ],
    ['a filter without a type', { StreamArn, ShardFilter: { ShardId } }, invalid(/ShardFilter/)],
  ]),
  ...cases('GetShardIterator', 'derived', [
    ['a missing stream', place('TRIM_HORIZON'), NO_STREAM],
    ['another label', place('LATEST', { StreamArn: arnOf(NAME) }), NO_STREAM, streamed()],
    [
      'a text that is no ARN',
      place('LATEST', { StreamArn: 'x'.repeat(40) }),
      invalid('Invalid StreamArn'),
    ],
    ['an unknown type', place('OLDEST'), CONSTRAINT],
    ['no type', { StreamArn, ShardId }, CONSTRAINT],
    ['no shard', { StreamArn, ShardIteratorType: 'LATEST' }, CONSTRAINT],
    ['a short number', place('AT_SEQUENCE_NUMBER', { SequenceNumber: '1' }), CONSTRAINT],
    ['at no number', place('AT_SEQUENCE_NUMBER'), invalid(/SequenceNumber must be/)],
    ['after no number', place('AFTER_SEQUENCE_NUMBER'), invalid(/SequenceNumber must be/)],
    [
      'a needless number',
      place('LATEST', { SequenceNumber }),
      invalid(/SequenceNumber should not/),
    ],
    ['at no time', place('AT_TIMESTAMP'), invalid(/timestamp must be provided/)],
  ]),
  ...cases('GetRecords', 'derived', [
    ['no iterator', {}, CONSTRAINT],
    ['an empty iterator', { ShardIterator: '' }, CONSTRAINT],
    ['an iterator of 2 049 characters', { ShardIterator: 'x'.repeat(2049) }, CONSTRAINT],
    ['any text of 2 048 characters', { ShardIterator: 'x'.repeat(2048) }, NO_ITERATOR],
    ['the ARN of a stream', { ShardIterator: StreamArn }, NO_ITERATOR],
    ['a wrong checksum', { ShardIterator: `${StreamArn}|1|1|1|1|0|0|0` }, NO_ITERATOR],
    ['a limit of 0', { ShardIterator: 'x', Limit: 0 }, CONSTRAINT],
    ['a limit of 1 001', { ShardIterator: 'x', Limit: 1001 }, CONSTRAINT],
    ['a limit of 1 000 is allowed', { ShardIterator: 'x', Limit: 1000 }, NO_ITERATOR],
    ['a number as the iterator', '{"ShardIterator":1}', refuses('SerializationException', /./)],
  ]),
].map((one) => ({ ...one, isRaw: true }));
