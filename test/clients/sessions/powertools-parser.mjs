// A Lambda function that checks its events with the parser of Powertools, behind a trigger.
import assert from 'node:assert/strict';
import { DynamoDBStreamSchema } from '@aws-lambda-powertools/parser/schemas/dynamodb';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { configuration, eventually } from './connection.mjs';

const { startTrigger } = await import(process.env.FLOTILLA_LIBRARY);

const client = new DynamoDB(configuration);
const Key = { id: { S: 'a' } };
const IMAGES = {
  KEYS_ONLY: [],
  NEW_IMAGE: ['NewImage'],
  OLD_IMAGE: ['OldImage'],
  NEW_AND_OLD_IMAGES: ['NewImage', 'OldImage'],
};

async function play(StreamViewType) {
  const TableName = `parsed-${StreamViewType}`;
  await client.createTable({
    TableName,
    KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
    AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
    BillingMode: 'PAY_PER_REQUEST',
    StreamSpecification: { StreamEnabled: true, StreamViewType },
  });
  const TimeToLiveSpecification = { AttributeName: 'until', Enabled: true };
  await client.updateTimeToLive({ TableName, TimeToLiveSpecification });
  const records = [];
  const notices = [];
  const trigger = await startTrigger({
    ...configuration,
    table: TableName,
    name: 'parser',
    handler: async (event) => records.push(...DynamoDBStreamSchema.parse(event).Records),
    notice: (message) => notices.push(message),
  });
  const until = Math.floor(Date.now() / 1000);
  const values = {
    tags: { SS: ['x'] },
    photo: { B: Uint8Array.of(1, 2) },
    more: { M: { list: { L: [{ NULL: true }, { BOOL: true }] } } },
  };
  await client.putItem({ TableName, Item: { ...Key, ...values } });
  await client.putItem({ TableName, Item: { ...Key, until: { N: `${until}` } } });
  await eventually(
    () => records.length,
    (length) => length === 3,
  );
  await trigger.stop();

  assert.deepEqual(notices, []);
  assert.deepEqual(
    records.map(({ eventName, userIdentity }) => [eventName, userIdentity?.type]),
    [
      ['INSERT', undefined],
      ['MODIFY', undefined],
      ['REMOVE', 'Service'],
    ],
  );
  const images = {
    NewImage: { id: 'a', until },
    OldImage: { id: 'a', tags: new Set(['x']), photo: 'AQI=', more: { list: [null, true] } },
  };
  for (const [name, image] of Object.entries(images))
    assert.deepEqual(
      records[1].dynamodb[name],
      IMAGES[StreamViewType].includes(name) ? image : undefined,
    );
  await client.deleteTable({ TableName });
}

await Promise.all(Object.keys(IMAGES).map(play));
await client.deleteTable({ TableName: 'flotilla-triggers' });
