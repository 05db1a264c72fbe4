import { once } from 'node:events';
import { request } from 'node:http';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test, vi } from 'vitest';
import { startCluster } from '../../../src/index.ts';

const TABLE = {
  TableName: 'tab',
  AttributeDefinitions: [{ AttributeName: 'pk', AttributeType: 'S' }],
  KeySchema: [{ AttributeName: 'pk', KeyType: 'HASH' }],
  BillingMode: 'PAY_PER_REQUEST',
};

test("a cluster ignores the fake timers and the mocked date of the test's process", async () => {
  const began = Date.now();
  const cluster = await startCluster();
  onTestFinished(() => cluster.stop());
  onTestFinished(() => void vi.useRealTimers());
  const call = async (operation: string, body: object) => {
    const headers = {
      'x-amz-target': `DynamoDB_20120810.${operation}`,
      'content-type': 'application/x-amz-json-1.0',
    };
    const sent = request(cluster.endpoints[0] as string, { method: 'POST', headers, agent: false });
    const [response] = await once(sent.end(JSON.stringify(body)), 'response');
    return JSON.parse(await text(response));
  };
  vi.useFakeTimers({ now: 0 });
  const { TableDescription } = await call('CreateTable', TABLE);
  expect(1000 * TableDescription.CreationDateTime).toBeGreaterThanOrEqual(began);
  expect(await call('PutItem', { TableName: 'tab', Item: { pk: { S: 'faked' } } })).toEqual({});
  vi.useRealTimers();
  expect(await call('PutItem', { TableName: 'tab', Item: { pk: { S: 'real' } } })).toEqual({});
  expect(await call('Scan', { TableName: 'tab', ConsistentRead: true })).toMatchObject({
    Count: 2,
  });
});
