const { DynamoDBClient } = require('@aws-sdk/client-dynamodb');
const { DynamoDBDocument } = require('@aws-sdk/lib-dynamodb');
const { startCluster } = require('flotilla');

let cluster;
let db;

beforeAll(async () => {
  cluster = await startCluster({
    nodes: 1,
    tables: [
      {
        TableName: 'Ships',
        KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
        AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
      },
    ],
    items: { Ships: [{ id: 'vasa', guns: 64 }] },
  });
  db = DynamoDBDocument.from(new DynamoDBClient(cluster.clientConfig));
});
afterEach(() => cluster.reset());
afterAll(() => cluster.stop());

test('a ship sinks', async () => {
  await db.delete({ TableName: 'Ships', Key: { id: 'vasa' } });
  expect((await db.scan({ TableName: 'Ships' })).Items).toEqual([]);
});

test('the next test finds it again', async () => {
  const { Item } = await db.get({ TableName: 'Ships', Key: { id: 'vasa' } });
  expect(Item).toEqual({ id: 'vasa', guns: 64 });
});
