import { randomUUID } from 'node:crypto';
import { tryParseJson } from '../../tools/client/portable.ts';
import { Failure } from '../output/fail.ts';
import { print } from '../output/print.ts';
import type { Kubernetes } from './api.ts';
import type { Plan } from './plan.ts';
import { rootClient } from './trust.ts';
import { pollUntilClear } from './waiting.ts';

const RETRY_TIMEOUT_MS = 120_000;

/** `flotilla kubernetes test`: writes and reads an item through the service, in a table of its own. */
export async function smokeTest(api: Kubernetes, plan: Plan): Promise<void> {
  const { endpoint } = plan;
  const admin = rootClient(api, plan);
  const call = async (operation: string, input: object) => {
    const { status, text } = await admin.send('/', input, operation).catch((error: Error) => {
      throw new Failure(`no node answers ${operation} at ${endpoint}: ${error.message}`);
    });
    if (status !== 200) throw new Failure(`${operation} has failed with ${status}: ${text}`);
    return Object(tryParseJson(text));
  };
  await until(async () => {
    const status = await admin.trust().then(
      () => admin.tryStatus(),
      (error: Error) => error.message,
    );
    return typeof status === 'string' ? status : undefined;
  });
  const [TableName, value] = [`flotilla-test-${randomUUID()}`, randomUUID()];
  const Key = { k: { S: 'test' } };
  await call('CreateTable', {
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    KeySchema: [{ AttributeName: 'k', KeyType: 'HASH' }],
    AttributeDefinitions: [{ AttributeName: 'k', AttributeType: 'S' }],
  });
  try {
    await until(async () => {
      const { Table } = await call('DescribeTable', { TableName });
      return Table.TableStatus === 'ACTIVE' ? undefined : `${TableName} is being created`;
    });
    await call('PutItem', { TableName, Item: { ...Key, v: { S: value } } });
    const { Item } = await call('GetItem', { TableName, Key, ConsistentRead: true });
    if (Item?.v?.S !== value)
      throw new Failure('the item that was read is not the one that was written');
  } finally {
    await call('DeleteTable', { TableName });
  }
  print(`an item was written and read through ${endpoint}`);
}

async function until(obstacle: () => Promise<string | undefined>): Promise<void> {
  const left = await pollUntilClear(performance.now() + RETRY_TIMEOUT_MS, obstacle);
  if (left !== undefined) throw new Failure(left);
}
