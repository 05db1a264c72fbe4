import { BATCH } from '../load/client.ts';
import { each } from '../load/loops.ts';
import type { Cluster } from '../systems/cluster.ts';

/** The table on which operations are measured. */
export const TABLE = 'bench';
/** It has at least this many items, in partitions of ten. */
export const ITEMS = 2_000;

const VALUE_BYTES = 100;

let values = 0;

export const keyIn = (partition: string, i: number) => ({
  pk: { S: partition },
  sk: { N: `${i}` },
});
export const keyOf = (i: number) => keyIn(`p${Math.floor(i / 10)}`, i);
/** Each value is new, because a write that changes nothing costs less. */
export const itemOf = (key: object) => ({
  ...key,
  v: { S: `${values++}`.padEnd(VALUE_BYTES, 'v') },
});
export const put = (key: object) => ({ PutRequest: { Item: itemOf(key) } });
export const remove = (Key: object) => ({ DeleteRequest: { Key } });

export function write(
  cluster: Cluster,
  count: number,
  requestOf: (i: number) => object,
): Promise<void> {
  return each(Math.ceil(count / BATCH), 24, async (batch) => {
    const first = batch * BATCH;
    const length = Math.min(BATCH, count - first);
    let left: object = { [TABLE]: Array.from({ length }, (_, i) => requestOf(first + i)) };
    while (TABLE in left) {
      const answer = await cluster.client.ask<{ UnprocessedItems: object }>('BatchWriteItem', {
        RequestItems: left,
      });
      left = answer.UnprocessedItems;
    }
  });
}

export function createTable(cluster: Cluster, TableName: string): Promise<unknown> {
  return cluster.client.ask('CreateTable', {
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    KeySchema: [
      { AttributeName: 'pk', KeyType: 'HASH' },
      { AttributeName: 'sk', KeyType: 'RANGE' },
    ],
    AttributeDefinitions: [
      { AttributeName: 'pk', AttributeType: 'S' },
      { AttributeName: 'sk', AttributeType: 'N' },
    ],
  });
}
