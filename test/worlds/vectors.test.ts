import { beforeAll, describe, expect, test } from 'vitest';
import { fromHex } from '../../src/base/bytes/index.ts';
import { ClusterClient } from '../../src/cluster/router/index.ts';
import { IndexCheck } from '../../src/cluster/service/index.ts';
import { checkStatus } from '../../src/server/doctor/check-status.ts';
import { checkIndex } from '../../src/server/doctor/index-checks.ts';
import { unsettledIndexes } from '../../src/sim/check/global-indexes.ts';
import { parsed } from '../../src/sim/clients/requests.ts';
import { SimRandom, type World } from '../../src/sim/index.ts';
import { turnCold } from '../support/cold.ts';
import { numbers, vectorIndex, vectorTable } from '../support/vectors.ts';
import { callApi, formedWorld, nodeOf, sendApi, statusOf, tryApi } from '../support/world.ts';

interface Body {
  readonly SearchResults: readonly { Item: { id: { S: string } }; Score: number }[];
}

async function put(world: World, TableName: string, items: Record<string, object>): Promise<void> {
  for (const [id, rest] of Object.entries(items))
    await callApi(world, 'PutItem', { TableName, Item: { id: { S: id }, ...rest } });
}

function search(
  world: World,
  TableName: string,
  IndexName: string,
  more: object = {},
): Promise<Body> {
  const parameters = { TableName, IndexName, SearchVector: numbers(1, 0), TopK: 10, ...more };
  return callApi(world, 'SearchVectors', parameters);
}

const scores = ({ SearchResults }: Body) => SearchResults.map((one) => [one.Item.id.S, one.Score]);
const v = (...values: readonly (number | string)[]) => ({ v: { L: numbers(...values) } });

describe('on three nodes', () => {
  let world: World;
  beforeAll(async () => {
    world = await formedWorld(1);
  });

  test('[I9] each distance function has its scores and its order', async () => {
    const names = ['COSINE', 'EUCLIDEAN', 'DOT_PRODUCT'];
    const indexes = names.map((DistanceFunction) =>
      vectorIndex(DistanceFunction, { DistanceFunction }),
    );
    await callApi(world, 'CreateTable', vectorTable('scores', indexes));
    expect(await search(world, 'scores', 'COSINE')).toEqual({ SearchResults: [] });
    await put(world, 'scores', { far: v(10, 0), up: v(0, 1), back: v(-1, 0), none: {} });
    const found = async (index: string) => scores(await search(world, 'scores', index)).join(' ');
    expect(await found('COSINE')).toBe('far,0 up,1 back,2');
    expect(await found('EUCLIDEAN')).toBe('up,1.4142135 back,2 far,9');
    expect(await found('DOT_PRODUCT')).toBe('far,10 up,0 back,-1');
  });

  test('[I9] conditions choose a partition and filter it', async () => {
    const schema = { tenant: 'HASH', age: 'INLINE_FILTER' };
    const types = { tenant: 'S', age: 'N' } as const;
    await callApi(
      world,
      'CreateTable',
      vectorTable('ages', [vectorIndex('own', {}, schema)], types),
    );
    // It is longer than a key of the index may be.
    const tenant = { S: 't'.repeat(2048) };
    await put(world, 'ages', {
      a: { ...v(1, 1), tenant, age: { N: '1' } },
      b: { ...v(1, 2), tenant, age: { N: '2' } },
      c: { ...v(1, 3), tenant },
      other: { ...v(1, 0), tenant: { S: 'u' }, age: { N: '1' } },
      nobody: v(1, 0),
    });
    for (const [condition, ids] of [
      ['age = :n', 'a'],
      ['age <> :n', 'bc'],
      [':n < age', 'b'],
      ['age BETWEEN :n AND :n', 'a'],
      ['NOT age IN (:n)', 'bc'],
      ['(age = :n OR attribute_not_exists(age))', 'ac'],
    ]) {
      const { SearchResults } = await search(world, 'ages', 'own', {
        SearchConditionExpression: `${condition} AND tenant = :t`,
        ExpressionAttributeValues: { ':t': tenant, ':n': { N: '1' } },
      });
      expect(SearchResults.map(({ Item }) => Item.id.S).join(''), condition).toBe(ids);
    }
  });

  test('results have the projected attributes, and the vector as floats only on request', async () => {
    const Projection = { ProjectionType: 'INCLUDE', NonKeyAttributes: ['title'] };
    await callApi(
      world,
      'CreateTable',
      vectorTable('parts', [vectorIndex('some', { Projection })]),
    );
    const [id, title] = [{ S: 'a' }, { S: 'Title' }];
    await put(world, 'parts', { a: { ...v(16777217, '0.100000001'), title, body: { S: 'Body' } } });
    const itemBy = async (ProjectionExpression?: string) =>
      (await search(world, 'parts', 'some', { ProjectionExpression })).SearchResults[0]?.Item;
    expect(await itemBy()).toEqual({ id, title });
    expect(await itemBy('v, body')).toEqual(v(16777216, 0.1));
    expect(await itemBy('v[1], title')).toEqual({ ...v(0.1), title });
  });

  test('[Q1] large results are whole, also if the shards first leave out their items', async () => {
    await callApi(world, 'CreateTable', vectorTable('large', [vectorIndex('any')]));
    // JSON has six bytes for each of these characters, so that the items have 1.4 MB.
    const text = { S: '\u0001'.repeat(10_000) };
    const ids = Array.from({ length: 24 }, (_, i) => String(i));
    await put(world, 'large', Object.fromEntries(ids.map((id) => [id, { ...v(1, id), text }])));
    const SearchResults = ids.map((S) => ({ Item: { id: { S }, text }, Score: Number(S) }));
    const parameters = { TableName: 'large', IndexName: 'any', SearchVector: numbers(1, 0) };
    const large = () => sendApi(world, 'SearchVectors', { ...parameters, TopK: 100 }).then(parsed);
    expect(await world.settle(large())).toEqual({ SearchResults });
    // These are expected to be large, and the third waits for its turn.
    for (const body of await world.settle(Promise.all([large(), large(), large()])))
      expect(body).toEqual({ SearchResults });
  });

  test('a vector counts as 4 bytes a dimension in the capacity of writes', async () => {
    const index = vectorIndex('long', { Dimensions: 4096 });
    await callApi(world, 'CreateTable', vectorTable('costs', [index]));
    const vector = v(...Array.from({ length: 4096 }, () => '0.123456789012'));
    const asked = { TableName: 'costs', ReturnConsumedCapacity: 'INDEXES' };
    const write = { ...asked, Item: { id: { S: 'a' }, ...vector } };
    const table = { TableName: 'costs', CapacityUnits: 17, Table: { CapacityUnits: 17 } };
    expect((await callApi(world, 'PutItem', write)).ConsumedCapacity).toEqual({
      ...table,
      VectorIndexes: { long: { VectorWriteRequestBytes: 4 * 4096 + 4 } },
    });
    expect((await callApi(world, 'PutItem', write)).ConsumedCapacity).toEqual(table);
    expect(await search(world, 'costs', 'long', { ...asked, SearchVector: vector.v.L })).toEqual({
      SearchResults: [{ Item: { id: { S: 'a' } }, Score: 0 }],
      ConsumedCapacity: { VectorSearchRequestBytes: 4 * 4096 + 4 + 66 },
    });
  });

  test('[I5] [I7] a later index leaves out what does not fit, is checked by doctor, and is deleted', async () => {
    const TableName = 'later';
    await callApi(world, 'CreateTable', vectorTable(TableName, []));
    await put(world, TableName, { fits: v(1, 1), short: v(1), text: { v: { S: 'x' } } });
    const change = (update: object) =>
      callApi(world, 'UpdateTable', { TableName, VectorIndexUpdates: [update] });
    const isSettled = () => unsettledIndexes(world).length === 0;
    expect(await change({ Create: vectorIndex('new') })).toMatchObject({
      TableDescription: { VectorIndexes: [{ IndexStatus: 'CREATING', Backfilling: false }] },
    });
    await world.until(isSettled);
    expect(scores(await search(world, TableName, 'new'))).toEqual([['fits', 1]]);
    const update = (UpdateExpression: string) => {
      const Key = { id: { S: 'short' } };
      const ExpressionAttributeValues = { ':v': v(2).v };
      return tryApi(world, 'UpdateItem', {
        TableName,
        Key,
        UpdateExpression,
        ExpressionAttributeValues,
      });
    };
    expect(await update('SET note = :v')).toBe('{}');
    expect(await update('SET v = :v')).toMatch(/Invalid size for parameter v/);

    const node = nodeOf(world, 'n1');
    const clock = world.machine('n1').process?.clock;
    if (!clock) throw new Error('n1 does not run');
    const check = new IndexCheck(node, new ClusterClient(node, clock, new SimRandom(1, 'check')));
    const listed = { table: TableName, index: 'new', isGlobal: true };
    expect(check.list()).toContainEqual(listed);
    const compare: Parameters<typeof checkIndex>[1] = ({ after, ...rest }) =>
      check.compare({ ...rest, after: after === undefined ? after : fromHex(after) });
    expect(await world.settle(checkIndex(listed, compare, 100))).toMatchObject({
      state: 'warning',
      message: expect.stringContaining('leaves out 2 of 3 items'),
    });

    await change({ Delete: { IndexName: 'new' } });
    await world.until(isSettled);
    expect(
      (await callApi(world, 'DescribeTable', { TableName })).Table.VectorIndexes,
    ).toBeUndefined();
    await expect(search(world, TableName, 'new')).rejects.toThrow(/not have the specified index/);
  });
});

test.each([
  [0, /does not fit into the cache of a node\. Raise --memory-limit/],
  [1e6, /still reading the vector index into memory/],
])(
  '[I9] a search that is too slow fails and says why, with a cache of %i bytes',
  async (bytesMax, reason) => {
    let isSlow = false;
    const world = await formedWorld(1, {
      nodes: 1,
      limits: { vectorCache: { bytesMax, keptMs: 10_000 }, machine: { sliceItems: 1 } },
      buggify: (site) => isSlow && site === 'node: a slice comes late',
    });
    await callApi(world, 'CreateTable', vectorTable('slow', [vectorIndex('all')]));
    for (let i = 0; i < 40; i++) await put(world, 'slow', { [i]: v(1, i) });
    isSlow = true;
    await expect(search(world, 'slow', 'all')).rejects.toThrow(reason);
    isSlow = false;
    expect(scores(await search(world, 'slow', 'all', { TopK: 1 }))).toEqual([['0', 0]]);
  },
);

test('the doctor warns before the vector cache is too small', async () => {
  const bytesMax = 10_000;
  const world = await formedWorld(1, {
    nodes: 1,
    limits: { vectorCache: { bytesMax, keptMs: 10_000 } },
  });
  await callApi(world, 'CreateTable', vectorTable('grows', [vectorIndex('all')]));
  const troubles = async () =>
    checkStatus(await statusOf(world, 'n1'), ['nodes']).filter(({ advice }) => advice);
  for (let i = 0; i < 300 && (await troubles()).length === 0; i++) {
    await put(world, 'grows', { [i]: v(1, i) });
    await search(world, 'grows', 'all');
  }
  expect(await troubles()).toMatchObject([
    { state: 'warning', message: expect.stringMatching(/fill 8\d % of the vector cache of n1/) },
  ]);
});

test('[E12] a search fetches the entries that it reads, also those that have changed since the last one', async () => {
  const world = await formedWorld(7, { nodes: 1 });
  const items = Object.fromEntries(Array.from({ length: 60 }, (_, x) => [`k${x}`, v(x, 2)]));
  for (const name of ['unread', 'cached']) {
    await callApi(world, 'CreateTable', vectorTable(name, [vectorIndex('all')]));
    await put(world, name, items);
  }
  await search(world, 'cached', 'all');
  await put(world, 'cached', { k1: v(1, 1) });
  await world.run(500);
  const blocked = await turnCold(world);
  expect(scores(await search(world, 'unread', 'all'))[0]).toEqual(['k1', 2]);
  expect(scores(await search(world, 'cached', 'all'))[0]).toEqual(['k1', 1]);
  expect(blocked.reads).toBe(0);
});
