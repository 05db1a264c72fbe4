import { DynamoDBClient } from '@aws-sdk/client-dynamodb';
import { DynamoDBDocument } from '@aws-sdk/lib-dynamodb';
import { startCluster } from 'flotilla';
import { afterAll, afterEach, expect, test } from 'vitest';

const TableName = 'ships-test';
const cluster = await startCluster({
  tables: 'template.yaml',
  items: { [TableName]: [{ id: 'vasa', guns: 64 }] },
});
const db = DynamoDBDocument.from(new DynamoDBClient(cluster.clientConfig));

afterEach(() => cluster.reset());
afterAll(() => cluster.stop());

test('a ship is armed while a node is cut off', { timeout: 20_000 }, async () => {
  await cluster.nodes[1].isolate();
  const { Attributes } = await db.update({
    TableName,
    Key: { id: 'vasa' },
    UpdateExpression: 'ADD guns :more',
    ExpressionAttributeValues: { ':more': 8 },
    ReturnValues: 'ALL_NEW',
  });
  expect(Attributes.guns).toBe(72);
});

test('the next test finds it as it was', async () => {
  const { Item } = await db.get({ TableName, Key: { id: 'vasa' } });
  expect(Item).toEqual({ id: 'vasa', guns: 64 });
});
