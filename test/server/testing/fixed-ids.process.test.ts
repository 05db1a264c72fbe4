import { afterAll, afterEach, expect, test } from 'vitest';
import { startCluster } from '../../../src/index.ts';

const cluster = await startCluster();
afterEach(() => cluster.reset());
afterAll(() => cluster.stop());

const TABLE = {
  TableName: 'Ships',
  BillingMode: 'PAY_PER_REQUEST',
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
};

/** Calls as an SDK does in a test that has replaced random UUIDs. */
async function call(operation: string, input: object, attempt = 1): Promise<unknown> {
  const response = await fetch(cluster.clientConfig.endpoint, {
    method: 'POST',
    headers: {
      'content-type': 'application/x-amz-json-1.0',
      'x-amz-target': `DynamoDB_20120810.${operation}`,
      'amz-sdk-invocation-id': '00000000-0000-4000-8000-000000000000',
      'amz-sdk-request': `attempt=${attempt}; max=3`,
    },
    body: JSON.stringify(input),
  });
  expect(response.status).toBe(200);
  return response.json();
}

test('[S10] after a reset, a call with a fixed id is new, whichever attempts the earlier ones needed', async () => {
  for (const attempt of [2, 1, 2, 3]) {
    await call('CreateTable', TABLE, attempt);
    expect(await call('ListTables', {})).toEqual({ TableNames: ['Ships'] });
    await cluster.reset();
  }
});

test('[S10] a first attempt with a fixed id is a new call without a reset, too', async () => {
  await call('CreateTable', TABLE, 2);
  await call('DeleteTable', { TableName: 'Ships' });
  await expect.poll(() => call('ListTables', {}), { timeout: 60_000 }).toEqual({ TableNames: [] });
  await call('CreateTable', TABLE);
  expect(await call('ListTables', {})).toEqual({ TableNames: ['Ships'] });
});
