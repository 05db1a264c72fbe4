import { beforeAll, describe, expect, test } from 'vitest';
import type { World } from '../../src/sim/index.ts';
import { type Json, N, S, tableOf } from '../api/dynamodb/helpers.ts';
import { callApi, formedWorld, tryApi } from '../support/world.ts';

/** Of five nodes, two have no replica of a partition. */
const NODES = ['n1', 'n2', 'n3', 'n4', 'n5'];
const TableName = 'things';
let world: World;

async function put(pk: string, sk: number, attributes: Json): Promise<void> {
  const Item = { pk: S(pk), sk: N(sk), ...attributes };
  await callApi(world, 'PutItem', { TableName, Item });
}

async function pagesOf(operation: string, request: object, via = 'n1'): Promise<Json[]> {
  const pages: Json[] = [];
  for (let next: Json | undefined = {}; next; ) {
    const page = await callApi(world, operation, { ...request, ...next }, via);
    pages.push(page);
    const { NextToken, LastEvaluatedKey: ExclusiveStartKey } = page;
    next = NextToken ? { NextToken } : ExclusiveStartKey ? { ExclusiveStartKey } : undefined;
  }
  return pages;
}

const times = <T>(length: number, make: (i: number) => T): T[] =>
  Array.from({ length }, (_, i) => make(i));
const countOf = (page: Json) => Number(page['Count'] ?? (page['Items'] as Json[]).length);
const sum = (numbers: number[]) => numbers.reduce((total, one) => total + one, 0);
const query = (pk: string, values: Json = {}) => ({
  TableName,
  ConsistentRead: true,
  KeyConditionExpression: 'pk = :pk',
  ExpressionAttributeValues: { ':pk': S(pk), ...values },
});

beforeAll(async () => {
  world = await formedWorld(1, { nodes: NODES.length });
  const index = (IndexName: string, Projection: Json) => ({
    IndexName,
    KeySchema: tableOf(TableName, 'pk:S place:N')['KeySchema'],
    Projection,
  });
  await callApi(world, 'CreateTable', {
    ...tableOf(TableName, 'pk:S sk:N'),
    AttributeDefinitions: tableOf(TableName, 'pk:S sk:N place:N')['AttributeDefinitions'],
    LocalSecondaryIndexes: [
      index('keys', { ProjectionType: 'KEYS_ONLY' }),
      index('some', { ProjectionType: 'INCLUDE', NonKeyAttributes: ['note'] }),
    ],
  });
  await world.run(2_000);
});

describe('a page of a local index over large items', () => {
  const padding = S('x'.repeat(100_000));
  /** The items that make 4 MB. */
  const PAGE_ITEMS = 42;

  beforeAll(async () => {
    for (let i = 0; i < 100; i++) {
      await put(i < 60 ? 'large' : `other ${i}`, i, { place: N(-i), note: S('n'), padding });
    }
  });

  const select = `SELECT sk FROM "${TableName}"."some"`;
  test.each([
    ['Query', { ...query('large'), IndexName: 'keys' }, 60],
    ['Query', { ...query('large'), IndexName: 'some', ScanIndexForward: false }, 60],
    ['Query', { ...query('large'), IndexName: 'keys', Select: 'COUNT' }, 60],
    ['Query', { ...query('large'), IndexName: 'some', ProjectionExpression: 'note' }, 60],
    ['Scan', { TableName, IndexName: 'keys' }, 100],
    ['ExecuteStatement', { Statement: select }, 100],
    ['ExecuteStatement', { Statement: `${select} WHERE pk IN ['other 60', 'large']` }, 61],
  ])('[S7] ends by the bytes that were read: %s %#', async (operation, request, items) => {
    for (const via of NODES) {
      const counts = (await pagesOf(operation, request, via)).map(countOf);
      expect(counts[0]).toBe(PAGE_ITEMS);
      expect(sum(counts)).toBe(items);
    }
  });

  test('[S7] costs what its entries cost, and counts fetched items towards 1 MB', async () => {
    const request = { ...query('large'), IndexName: 'keys', ReturnConsumedCapacity: 'TOTAL' };
    expect(await callApi(world, 'Query', request)).toMatchObject({
      ConsumedCapacity: { CapacityUnits: 1 },
    });
    for (const via of NODES) {
      expect(
        await callApi(world, 'Query', { ...request, ProjectionExpression: 'note' }, via),
      ).toMatchObject({
        Count: 11,
        ConsumedCapacity: { CapacityUnits: 1 + 11 * 25 },
      });
    }
  });
});

describe('expensive expressions', () => {
  const mapOf = (n: number) => ({ M: { k: N(n) } });
  const searches = `NOT (${times(150, (i) => `contains(a,:v${i})`).join(' OR ')})`;
  const values = Object.fromEntries(times(150, (i) => [`:v${i}`, mapOf(i + 1)]));
  const Key = { pk: S('long'), sk: N(0) };
  const TOO_EXPENSIVE = {
    __type: expect.stringContaining('ValidationException'),
    message: expect.stringContaining('too expensive to evaluate'),
  };

  beforeAll(async () => {
    await put('long', 0, { a: { L: times(20_000, () => mapOf(0)) } });
    for (let i = 0; i < 8; i++) await put('short', i, { a: { L: times(2_500, () => mapOf(0)) } });
  });

  test('[S7] a filter is refused on every node if one item exceeds the budget', async () => {
    for (const via of NODES) {
      const request = { ...query('long', values), FilterExpression: searches };
      expect(JSON.parse(await tryApi(world, 'Query', request, via))).toEqual(TOO_EXPENSIVE);
    }
  });

  test('[S7] the page ends early if each item fits', async () => {
    const request = { ...query('short', values), FilterExpression: searches, Select: 'COUNT' };
    expect((await pagesOf('Query', request)).map(countOf)).toEqual([6, 2]);
  });

  test('[S7] a write is refused, also in PartiQL and in a transaction', async () => {
    const write = {
      TableName,
      Key,
      ConditionExpression: searches,
      ExpressionAttributeValues: values,
    };
    expect(JSON.parse(await tryApi(world, 'DeleteItem', write))).toEqual(TOO_EXPENSIVE);
    const where = times(140, () => 'contains(a, ?)').join(' OR ');
    const Statement = `DELETE FROM ${TableName} WHERE pk = 'long' AND sk = 0 AND (${where})`;
    const Parameters = Object.values(values).slice(0, 140);
    expect(JSON.parse(await tryApi(world, 'ExecuteStatement', { Statement, Parameters }))).toEqual(
      TOO_EXPENSIVE,
    );
    expect(
      JSON.parse(await tryApi(world, 'TransactWriteItems', { TransactItems: [{ Delete: write }] })),
    ).toMatchObject({
      CancellationReasons: [{ Code: 'ValidationError', Message: TOO_EXPENSIVE.message }],
    });
    expect(
      await callApi(world, 'GetItem', { TableName, Key, ConsistentRead: true }),
    ).toHaveProperty('Item');
  });

  test('[S7] a transaction commits if each of its conditions fits', async () => {
    const TransactItems = times(4, (i) => ({
      ConditionCheck: {
        TableName,
        Key: { pk: S('short'), sk: N(i) },
        ConditionExpression: searches,
        ExpressionAttributeValues: values,
      },
    }));
    await callApi(world, 'TransactWriteItems', { TransactItems });
  });

  test('[S7] a large value that is compared 150 times travels once', async () => {
    const a = { L: times(20_000, () => mapOf(0)) };
    const expression = times(150, () => 'a=:a').join(' AND ');
    for (const via of NODES) {
      const request = { ...query('long', { ':a': a }), FilterExpression: expression };
      expect(await callApi(world, 'Query', { ...request, Select: 'COUNT' }, via)).toMatchObject({
        Count: 1,
      });
    }
    const condition = { ConditionExpression: expression, ExpressionAttributeValues: { ':a': a } };
    const request = { TableName, Key, UpdateExpression: 'REMOVE b', ...condition };
    await callApi(world, 'UpdateItem', request);
  });
});
