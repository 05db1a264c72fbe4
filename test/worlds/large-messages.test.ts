import { beforeAll, expect, test } from 'vitest';
import { utf8Text } from '../../src/base/bytes/index.ts';
import type { World } from '../../src/sim/index.ts';
import { lookupOf } from '../../src/state/controller/index.ts';
import { formedWorld, sendApi } from '../support/world.ts';

// Each of these numbers counts three bytes, and has 135 in JSON. The items have 790 KB by DynamoDB's rules, and 35 MB of JSON.
const ITEMS = 52;
const numbers = (count: number) => Array.from({ length: count }, () => ({ N: '1E-125' }));
const TableName = 'small-numbers';
const keyOf = (i: number) => ({ pk: { S: 'p' }, sk: { N: `${i}` } });

interface Output {
  readonly [member: string]: unknown;
  readonly Items: readonly { readonly sk: { readonly N: string } }[];
}

let world: World;
/** A node that has no replica of the items. */
let via: string;

async function call(operation: string, input: object) {
  const { error, body } = await world.settle(sendApi(world, operation, input, via), 60_000);
  expect(world.failures).toEqual([]);
  return { error, body: JSON.parse(utf8Text(body)) as Output };
}

beforeAll(async () => {
  const limits = { logSegmentBytes: 8 * 1024 * 1024, diskReserveBytes: 0 };
  world = await formedWorld(1, { nodes: 4, groups: 1, limits });
  via = 'n1';
  const keySchema = (sort: string) => [
    { AttributeName: 'pk', KeyType: 'HASH' },
    { AttributeName: sort, KeyType: 'RANGE' },
  ];
  await call('CreateTable', {
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: Object.entries({ pk: 'S', sk: 'N', at: 'N' }).map(
      ([AttributeName, AttributeType]) => ({ AttributeName, AttributeType }),
    ),
    KeySchema: keySchema('sk'),
    LocalSecondaryIndexes: [
      { IndexName: 'by-at', KeySchema: keySchema('at'), Projection: { ProjectionType: 'ALL' } },
    ],
  });
  for (let i = 0; i < ITEMS; i++) {
    const Item = { ...keyOf(i), at: { N: `${i}` }, list: { L: numbers(5_000) } };
    expect((await call('PutItem', { TableName, Item })).error).toBeUndefined();
  }
  const shards = lookupOf(world.map?.tables ?? []).named(TableName)?.shards ?? [];
  const hasItems = ({ node }: World['machines'][number]) =>
    shards.some(({ group }) =>
      [...(node?.replicas.data(group)?.machine.shards() ?? [])].some(({ items }) => items > 0),
    );
  via = world.machines.find((machine) => !hasItems(machine))?.name ?? '';
});

const partition = {
  TableName,
  KeyConditionExpression: 'pk = :p',
  ExpressionAttributeValues: { ':p': { S: 'p' } },
};

test.each([
  ['Query', partition],
  ['Query', { ...partition, IndexName: 'by-at' }],
  ['Scan', { TableName, AttributesToGet: ['sk', 'list'] }],
  ['ExecuteStatement', { Statement: `SELECT * FROM "${TableName}" WHERE pk = 'p'` }],
])('[N2] pages of %s fit into frames, and have every item once (%#)', async (operation, input) => {
  const keys: number[] = [];
  let pages = 0;
  for (let next: object | undefined = {}; next; pages++) {
    const { error, body } = await call(operation, { ...input, ...next });
    expect(error).toBeUndefined();
    keys.push(...body.Items.map(({ sk }) => Number(sk.N)));
    const { LastEvaluatedKey: ExclusiveStartKey, NextToken } = body;
    next = ExclusiveStartKey || NextToken ? { ExclusiveStartKey, NextToken } : undefined;
  }
  expect(keys).toEqual(Array.from({ length: ITEMS }, (_, i) => i));
  // A SELECT joins the pages of its groups until it has read 1 MB.
  expect(pages).toBe(operation === 'ExecuteStatement' ? 1 : 3);
});

test('[N2] a filter that fits into no frame is refused, and its node logs that', async () => {
  const { error, body } = await call('Query', {
    ...partition,
    FilterExpression: 'v = :v',
    ExpressionAttributeValues: { ':p': { S: 'p' }, ':v': { L: numbers(270_000) } },
  });
  expect([error, body['message']]).toEqual(['ValidationException', expect.stringMatching(/32 MB/)]);
  expect(world.machine(via).notices).toContainEqual(expect.stringMatching(/fits into no frame/));
});
