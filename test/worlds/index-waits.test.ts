import { describe, expect, test } from 'vitest';
import { assertDone } from '../../src/sim/clients/requests.ts';
import type { World, WorldOptions } from '../../src/sim/index.ts';
import { isShardAtRest, type Table } from '../../src/state/controller/index.ts';
import { ask, mapOf } from '../support/nodes.ts';
import { callApi, formedWorld, nodeOf, sendApi, tryApi } from '../support/world.ts';

const TableName = 'sessions';
const IndexName = 'by-user';
const TABLE = {
  TableName,
  AttributeDefinitions: [
    { AttributeName: 'id', AttributeType: 'S' },
    { AttributeName: 'who', AttributeType: 'S' },
  ],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
  GlobalSecondaryIndexes: [
    {
      IndexName,
      KeySchema: [{ AttributeName: 'who', KeyType: 'HASH' }],
      Projection: { ProjectionType: 'ALL' },
    },
  ],
  BillingMode: 'PAY_PER_REQUEST',
};

interface Body {
  readonly Items?: readonly { readonly id: { readonly S: string } }[];
}

const session = (id: string, who: string) => ({ id: { S: id }, who: { S: who } });

async function put(world: World, via: string, id: string, who: string): Promise<void> {
  await callApi(world, 'PutItem', { TableName, Item: session(id, who) }, via);
}

const queryOf = (who: string) => ({
  TableName,
  IndexName,
  KeyConditionExpression: 'who = :w',
  ExpressionAttributeValues: { ':w': { S: who } },
});

const idsIn = (body: Body) => body.Items?.map(({ id }) => id.S).sort() ?? body;
const find = async (world: World, via: string, who: string) =>
  idsIn(await callApi(world, 'Query', queryOf(who), via));
const countsOf = (world: World, via: string) => ({ ...nodeOf(world, via).monitor.indexReads });

async function indexedWorld(seed: number, options: Partial<WorldOptions> = {}): Promise<World> {
  const world = await formedWorld(seed, options);
  await callApi(world, 'CreateTable', TABLE);
  await world.run(100);
  return world;
}

function tableOf(world: World, isIndex: boolean): Table {
  const table = mapOf(world).tables.find(({ indexOf }) => isIndex === (indexOf !== undefined));
  if (!table) throw new Error('no such table');
  return table;
}

describe('a read of a global index', () => {
  test('[D3] sees puts, updates, deletes, batches and transactions of its node, although delivery is slow', async () => {
    const late = ['jobs: an entry of an index comes late', 'router: a commit comes late'];
    let isLate = () => false;
    const world = await indexedWorld(1, { buggify: (site) => late.includes(site) && isLate() });
    // A late message to the index takes 2 s, and a reader waits for 3 s. Only the first messages of each step are therefore late.
    const beginStep = async () => {
      await world.run(2_000);
      const until = world.time.now + 900;
      isLate = () => world.time.now < until;
    };
    await beginStep();
    await put(world, 'n2', 'a', 'x2');
    expect(await find(world, 'n2', 'x2')).toEqual(['a']);
    await beginStep();
    await callApi(
      world,
      'UpdateItem',
      {
        TableName,
        Key: { id: { S: 'a' } },
        UpdateExpression: 'REMOVE who',
      },
      'n2',
    );
    expect(await find(world, 'n2', 'x2')).toEqual([]);
    await beginStep();
    const puts = ['b', 'c'].map((id) => ({ PutRequest: { Item: session(id, 'x2') } }));
    await callApi(world, 'BatchWriteItem', { RequestItems: { [TableName]: puts } }, 'n2');
    const Statement = `SELECT * FROM ${TableName}."${IndexName}" WHERE who = 'x2'`;
    expect(idsIn(await callApi(world, 'ExecuteStatement', { Statement }, 'n2'))).toEqual([
      'b',
      'c',
    ]);
    await beginStep();
    const TransactItems = [
      { Delete: { TableName, Key: { id: { S: 'b' } } } },
      ...['d', 'e', 'f'].map((id) => ({ Put: { TableName, Item: session(id, 'x2') } })),
    ];
    await callApi(world, 'TransactWriteItems', { TransactItems }, 'n2');
    const { KeyConditionExpression: FilterExpression, ...index } = queryOf('x2');
    const scanned = await callApi(world, 'Scan', { ...index, FilterExpression }, 'n2');
    expect(idsIn(scanned)).toEqual(['c', 'd', 'e', 'f']);
    await beginStep();
    // This write changes nothing, and the index must show it all the same.
    await callApi(world, 'DeleteItem', { TableName, Key: { id: { S: 'c' } } });
    await callApi(world, 'DeleteItem', { TableName, Key: { id: { S: 'c' } } }, 'n2');
    expect(await find(world, 'n2', 'x2')).toEqual(['d', 'e', 'f']);
    expect(countsOf(world, 'n2')).toEqual({ waits: 5, timeouts: 0 });
  });

  test('[D3] takes no time if it follows no write, and ConsistentRead stays an error', async () => {
    const world = await indexedWorld(2);
    await put(world, 'n1', 'a', 'ada');
    expect(await find(world, 'n1', 'ada')).toEqual(['a']);
    await find(world, 'n2', 'ada');
    world.partition(['n1'], ['n2'], ['n3']);
    const began = world.time.now;
    for (const via of ['n1', 'n2']) expect(await find(world, via, 'ada')).toEqual(['a']);
    expect(world.time.now - began).toBeLessThan(1);
    expect(['n1', 'n2'].map((via) => countsOf(world, via).waits)).toEqual([1, 0]);
    const consistent = await tryApi(world, 'Query', {
      ...queryOf('ada'),
      ConsistentRead: true,
    });
    expect(consistent).toContain('Consistent reads are not supported');
  });

  test('[D3] sees them on a follower of the index that lags', async () => {
    const world = await indexedWorld(3);
    for (let i = 0; i < 20; i++) {
      // A follower applies only what is on its own disk.
      world.machine('n2').stallDisk(200);
      await put(world, 'n2', `${i}`, `user ${i}`);
      expect(await find(world, 'n2', `user ${i}`)).toEqual([`${i}`]);
      await world.run(200);
    }
    for (let i = 20; i < 40; i++) {
      await put(world, 'n2', `${i}`, `user ${i}`);
      world.network.cut('n1', 'n2');
      world.time.after(100, () => world.network.mend('n1', 'n2'));
      expect(await find(world, 'n2', `user ${i}`)).toEqual([`${i}`]);
      await world.run(300);
    }
    expect(countsOf(world, 'n2').timeouts).toBe(0);
  });

  test('[D3] sees them when a leader dies right after the write', async () => {
    const world = await indexedWorld(4);
    for (let i = 0; i < 10; i++) {
      await put(world, 'n1', `${i}`, `user ${i}`);
      const victim = `n${2 + (i % 2)}`;
      world.kill(victim);
      expect(await find(world, 'n1', `user ${i}`)).toEqual([`${i}`]);
      await world.start(victim);
      await world.run(5_000);
    }
    expect(countsOf(world, 'n1')).toEqual({ waits: 10, timeouts: 0 });
  });

  test('[D3] sees them under a steady stream of writes, while shards split, move and merge', async () => {
    const thresholds = { splitBytes: 400, splitAfterMs: 200, mergeAfterMs: 60_000 };
    const world = await indexedWorld(5, { thresholds, networkLatencyMs: [1, 4] });
    let isFilling = true;
    let isOver = false;
    const stream = async (via: string) => {
      for (let i = 0; !isOver; i++) {
        const Item = session(`${via} ${i % 100}`, `other ${i}`);
        const sent =
          isFilling || i % 100 < 2
            ? sendApi(world, 'PutItem', { TableName, Item }, via)
            : sendApi(world, 'DeleteItem', { TableName, Key: { id: Item.id } }, via);
        assertDone(await sent);
      }
    };
    const streams = ['n1', 'n2'].map(stream);
    let reads = 0;
    const readFor = async (ms: number) => {
      for (const end = world.time.now + ms; world.time.now < end; reads++) {
        await put(world, 'n1', `${reads % 7}`, `user ${reads}`);
        expect(await find(world, 'n1', `user ${reads}`)).toEqual([`${reads % 7}`]);
        expect(await find(world, 'n1', `user ${reads - 7}`)).toEqual([]);
      }
    };
    const initially = tableOf(world, false).shards.length;
    await readFor(5_000);
    for (const isIndex of [false, true]) {
      expect(tableOf(world, isIndex).shards.length).toBeGreaterThan(initially);
      const { id = 0, group = 0 } = tableOf(world, isIndex).shards.find(isShardAtRest) ?? {};
      const to = 1 + (group % 3);
      const move = { kind: 'move-shard', shard: id, to } as const;
      expect(await ask(world, move)).toMatchObject({ kind: 'done' });
      await readFor(300);
    }
    isFilling = false;
    await readFor(500);
    for (const isIndex of [false, true]) {
      const { shards } = tableOf(world, isIndex);
      const at = shards.findIndex((one, i) => one.group === shards[i + 1]?.group);
      const [shard = 0, next = 0] = shards.slice(at).map(({ id }) => id);
      expect(await ask(world, { kind: 'merge-shards', shard, next })).toMatchObject({
        kind: 'done',
      });
      await readFor(300);
      expect(tableOf(world, isIndex).shards.length).toBeLessThan(shards.length);
    }
    isOver = true;
    await world.settle(Promise.all(streams));
    expect(reads).toBeGreaterThan(25);
    expect(countsOf(world, 'n1').timeouts).toBe(0);
  });

  test('[D3] is served what there is after a bounded time, which is counted', async () => {
    const world = await indexedWorld(6);
    await put(world, 'n1', 'a', 'ada');
    expect(await find(world, 'n1', 'ada')).toEqual(['a']);
    await put(world, 'n1', 'b', 'ada');
    world.isolate('n1');
    for (const limitMs of [3_100, 150, 150]) {
      const began = world.time.now;
      expect(await find(world, 'n1', 'ada')).toEqual(['a']);
      expect(world.time.now - began).toBeLessThan(limitMs);
    }
    expect(countsOf(world, 'n1')).toEqual({ waits: 4, timeouts: 3 });
    world.heal();
    await world.run(3_000);
    expect(await find(world, 'n1', 'ada')).toEqual(['a', 'b']);
    expect(countsOf(world, 'n1').timeouts).toBe(3);
  });
});
