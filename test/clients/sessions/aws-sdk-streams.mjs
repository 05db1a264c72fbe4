// Follows a stream with the SDK's client for DynamoDB Streams, and rebuilds the table from it.
import assert from 'node:assert/strict';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import {
  DynamoDBStreams,
  ExpiredIteratorException,
  ResourceNotFoundException,
  TrimmedDataAccessException,
} from '@aws-sdk/client-dynamodb-streams';
import { configuration } from './connection.mjs';

const TableName = 'followed-ships';
const tables = new DynamoDB(configuration);
const streams = new DynamoDBStreams(configuration);
const began = new Date(Date.now() - 1_000);

const { TableDescription: made } = await tables.createTable({
  TableName,
  AttributeDefinitions: [{ AttributeName: 'name', AttributeType: 'S' }],
  KeySchema: [{ AttributeName: 'name', KeyType: 'HASH' }],
  BillingMode: 'PAY_PER_REQUEST',
  StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' },
});
const StreamArn = made.LatestStreamArn;
const { Streams: listed } = await streams.listStreams({ TableName });
assert.deepEqual(listed.at(-1), { StreamArn, TableName, StreamLabel: made.LatestStreamLabel });

const shipOf = (i, guns) => ({
  name: { S: `ship ${i}` },
  guns: { N: `${guns}` },
  flag: { B: Uint8Array.of(i, 255) },
});
for (let i = 0; i < 12; i++) await tables.putItem({ TableName, Item: shipOf(i, 0) });
await tables.transactWriteItems({
  TransactItems: [
    { Put: { TableName, Item: shipOf(0, 64) } },
    { Delete: { TableName, Key: { name: { S: 'ship 1' } } } },
  ],
});
const { Items: items } = await tables.scan({ TableName, ConsistentRead: true });
await tables.deleteTable({ TableName });

const { StreamDescription: stream } = await streams.describeStream({ StreamArn });
assert.equal(stream.StreamStatus, 'DISABLED');
assert.ok(stream.CreationRequestDateTime >= began);

/** The stream has ended, so that each shard has an end. */
async function read(ShardId, place) {
  const records = [];
  let { ShardIterator } = await streams.getShardIterator({ StreamArn, ShardId, ...place });
  while (ShardIterator) {
    const page = await streams.getRecords({ ShardIterator, Limit: 3 });
    records.push(...page.Records);
    ShardIterator = page.NextShardIterator;
  }
  return records;
}

const rebuilt = new Map();
const events = [];
for (const { ShardId } of stream.Shards) {
  const records = await read(ShardId, { ShardIteratorType: 'TRIM_HORIZON' });
  assert.deepEqual(
    await read(ShardId, { ShardIteratorType: 'AT_TIMESTAMP', Timestamp: began }),
    records,
  );
  assert.deepEqual(await read(ShardId, { ShardIteratorType: 'LATEST' }), []);
  for (const [i, { eventName, dynamodb }] of records.entries()) {
    const { Keys, OldImage, NewImage, SequenceNumber, ApproximateCreationDateTime } = dynamodb;
    assert.deepEqual(OldImage, rebuilt.get(Keys.name.S));
    assert.ok(Math.abs(ApproximateCreationDateTime - began) < 60_000);
    assert.deepEqual(
      await read(ShardId, { ShardIteratorType: 'AT_SEQUENCE_NUMBER', SequenceNumber }),
      records.slice(i),
    );
    assert.deepEqual(
      await read(ShardId, { ShardIteratorType: 'AFTER_SEQUENCE_NUMBER', SequenceNumber }),
      records.slice(i + 1),
    );
    if (NewImage) rebuilt.set(Keys.name.S, NewImage);
    else rebuilt.delete(Keys.name.S);
    events.push(eventName);
  }
}
assert.deepEqual(events.sort(), [...Array(12).fill('INSERT'), 'MODIFY', 'REMOVE']);
assert.deepEqual(rebuilt, new Map(items.map((item) => [item.name.S, item])));

const ShardFilter = { Type: 'CHILD_SHARDS', ShardId: stream.Shards.at(-1).ShardId };
assert.deepEqual(
  (await streams.describeStream({ StreamArn, ShardFilter })).StreamDescription.Shards,
  [],
);
await assert.rejects(
  streams.describeStream({ StreamArn: `${StreamArn.slice(0, -23)}2020-01-01T00:00:00.000` }),
  ResourceNotFoundException,
);
// Flotilla's other errors for streams have the names that the SDK knows.
assert.deepEqual(
  [ExpiredIteratorException.name, TrimmedDataAccessException.name],
  ['ExpiredIteratorException', 'TrimmedDataAccessException'],
);
