import type { Cluster } from '../systems/cluster.ts';
import { createTable, itemOf, keyIn, keyOf, put, TABLE, write } from './data.ts';

/** An operation whose response is the same at every size. */
export interface Operation {
  readonly name: string;
  /** How often it is done in one round, one after the other. */
  readonly count: number;
  readonly writes?: boolean;
  /** Whether its work goes on after the response, until the tables are at rest. */
  readonly goesOn?: boolean;
  /** `number` counts the calls. `item` is the number of some item of the table. */
  run(cluster: Cluster, number: number, item: number): Promise<unknown>;
}

const TableName = TABLE;

async function page(
  cluster: Cluster,
  operation: string,
  Limit: number,
  more: object,
): Promise<void> {
  const content = { TableName, Limit, ConsistentRead: true, ...more };
  const { Count } = await cluster.client.ask<{ Count: number }>(operation, content);
  if (Count !== Limit) throw new Error(`a ${operation} has found ${Count} of ${Limit} items`);
}

function partition({ pk }: { readonly pk: object }): object {
  return { KeyConditionExpression: 'pk = :pk', ExpressionAttributeValues: { ':pk': pk } };
}

/** In the order of a round. Each round deletes the items and tables that it has made. */
export const OPERATIONS: readonly Operation[] = [
  {
    name: 'GetItem',
    count: 60,
    run: (cluster, _, item) =>
      cluster.client.ask('GetItem', { TableName, Key: keyOf(item), ConsistentRead: true }),
  },
  {
    name: 'PutItem',
    count: 30,
    writes: true,
    run: (cluster, number) =>
      cluster.client.ask('PutItem', { TableName, Item: itemOf(keyIn('queue', number)) }),
  },
  {
    name: 'Query, front of a queue',
    count: 60,
    run: (cluster) => page(cluster, 'Query', 1, partition(keyIn('queue', 0))),
  },
  {
    name: 'DeleteItem',
    count: 30,
    writes: true,
    run: (cluster, number) =>
      cluster.client.ask('DeleteItem', { TableName, Key: keyIn('queue', number) }),
  },
  {
    name: 'UpdateItem',
    count: 30,
    writes: true,
    run: (cluster, _, item) =>
      cluster.client.ask('UpdateItem', {
        TableName,
        Key: keyOf(item),
        UpdateExpression: 'ADD n :one',
        ExpressionAttributeValues: { ':one': { N: '1' } },
      }),
  },
  {
    name: 'Query, 10 items',
    count: 45,
    run: (cluster, _, item) => page(cluster, 'Query', 10, partition(keyOf(item))),
  },
  {
    name: 'Scan, 5 items',
    count: 45,
    run: (cluster, _, item) =>
      page(cluster, 'Scan', 5, { ExclusiveStartKey: keyOf(item - (item % 10)) }),
  },
  {
    name: 'BatchGetItem, 10 items',
    count: 30,
    run: (cluster, _, item) => {
      const Keys = Array.from({ length: 10 }, (_, i) => keyOf(item - (item % 10) + i));
      return cluster.client.ask('BatchGetItem', { RequestItems: { [TABLE]: { Keys } } });
    },
  },
  {
    name: 'BatchWriteItem, 10 items',
    count: 15,
    writes: true,
    run: (cluster, _, item) => write(cluster, 10, (i) => put(keyOf(item - (item % 10) + i))),
  },
  {
    name: 'CreateTable',
    count: 9,
    writes: true,
    goesOn: true,
    run: (cluster, number) => createTable(cluster, `new-${number}`),
  },
  {
    name: 'DescribeTable',
    count: 30,
    run: (cluster) => cluster.client.ask('DescribeTable', { TableName }),
  },
  {
    name: 'ListTables, 5 names',
    count: 45,
    run: (cluster) => cluster.client.ask('ListTables', { Limit: 5 }),
  },
  {
    name: 'status, 5 tables',
    count: 15,
    run: (cluster) => cluster.status(`limit=5&after=${TABLE}`),
  },
  {
    name: 'DeleteTable',
    count: 9,
    writes: true,
    goesOn: true,
    run: (cluster, number) => cluster.client.ask('DeleteTable', { TableName: `new-${number}` }),
  },
];
