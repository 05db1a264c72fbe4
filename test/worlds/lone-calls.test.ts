/**
 * Guards the work of calls that come one by one, and the delay of the indexes that follow them. `costs.test.ts` has the calls of closed
 * loops, and `npm run bench -- steady` the processor time of real nodes. `SHOW_COSTS=1` prints the figures, and `SHOW_COSTS=released` those
 * of the last release, which misses the ceilings.
 */

import { expect, test } from 'vitest';
import { assertDone } from '../../src/sim/clients/requests.ts';
import { PRESENT, SimRandom, type World } from '../../src/sim/index.ts';
import { N, tableOf } from '../api/dynamodb/helpers.ts';
import { LAST_RELEASED } from '../support/released.ts';
import { releasedSoftware } from '../support/released-software.ts';
import { callApi, formedWorld, nodeOf, sendApi } from '../support/world.ts';

const SHOW = process.env['SHOW_COSTS'];
const software = SHOW === 'released' ? await releasedSoftware(LAST_RELEASED, PRESENT) : undefined;

const INDEXED = ['customer', 'depot'];
/** No delivery takes longer unless it has paused, in milliseconds. */
const AT_ONCE_MS = 12;

type Call = (id: number) => readonly [operation: string, parameters: object];

const putInto =
  (TableName: string): Call =>
  (id) => ['PutItem', { TableName, Item: { id: N(id % 50), customer: N(id % 50), depot: N(id) } }];
const UPDATE = putInto('orders');
const TRANSFER: Call = (id) => [
  'TransactWriteItems',
  {
    TransactItems: [id, -id].map((account) => ({
      Put: { TableName: 'accounts', Item: { id: N(account) } },
    })),
  },
];

function indexedTable(name: string): object {
  return {
    ...tableOf(name, 'id:N'),
    AttributeDefinitions: ['id', ...INDEXED].map((AttributeName) => ({
      AttributeName,
      AttributeType: 'N',
    })),
    GlobalSecondaryIndexes: INDEXED.map((AttributeName) => ({
      IndexName: `by-${AttributeName}`,
      KeySchema: [{ AttributeName, KeyType: 'HASH' }],
      Projection: { ProjectionType: 'ALL' },
    })),
  };
}

async function shopWorld(more: readonly object[] = []) {
  // The zeros of a new segment would count as writes, so all entries fit into the first one.
  const limits = { logSegmentBytes: 8 * 1024 * 1024 };
  const world = await formedWorld(1, { limits, software });
  for (const table of [indexedTable('orders'), tableOf('accounts', 'id:N'), ...more])
    await callApi(world, 'CreateTable', table);
  await world.run(5_000);
  return world;
}

/** Keeps sending calls at an even rate, through any of these nodes. Returns a function that ends this. */
function pace(
  world: World,
  make: Call,
  perSecond: number,
  nodes = ['n1', 'n2'],
): () => Promise<unknown> {
  const random = new SimRandom(1, 'clients');
  const sent: Promise<unknown>[] = [];
  let isOver = false;
  const send = () => {
    if (isOver) return;
    // Each write has other values, so that it changes an entry of an index.
    const via = random.pick(nodes);
    sent.push(sendApi(world, ...make(sent.length + 1), via).then(assertDone));
    world.time.after(1000 / perSecond, send);
  };
  send();
  return () => {
    isOver = true;
    return world.settle(Promise.all(sent));
  };
}

/**
 * Writes items through n1, and measures the times from their responses until a query of an index shows them. Simulated nodes have
 * `--wait-for-indexes`, so that a reader on n1 waits for the indexes, and one on n3, which gets no write, does not.
 */
async function delaysOf(
  world: World,
  TableName: string,
  items: number,
  gapMs: number,
  reader = 'n3',
) {
  const delays: number[] = [];
  while (delays.length < items) {
    const began = world.time.now;
    // No earlier write had this value.
    const id = -Math.floor(1000 * began);
    await callApi(world, ...putInto(TableName)(id));
    const written = world.time.now;
    const query = {
      TableName,
      IndexName: 'by-depot',
      KeyConditionExpression: 'depot = :d',
      ExpressionAttributeValues: { ':d': N(id) },
    };
    while ((await callApi(world, 'Query', query, reader)).Count === 0) await world.run(1);
    delays.push(world.time.now - written);
    await world.run(Math.max(0, began + gapMs - world.time.now));
  }
  delays.sort((a, b) => a - b);
  const figures = { median: delays[items >> 1] as number, max: delays.at(-1) as number };
  if (SHOW) console.log(expect.getState().currentTestName, figures);
  return figures;
}

const gatheredSteps = (world: World) =>
  world.machines.reduce((sum, { name }) => sum + nodeOf(world, name).monitor.gatheredIndexSteps, 0);

// The ceilings are about a tenth above the counts.
test.each([
  ['a bare write', putInto('accounts'), { frames: 8.5, logWrites: 3.3 }],
  ['a write with two indexes', UPDATE, { frames: 12.9, logWrites: 5.3 }],
  ['a transaction', TRANSFER, { frames: 26, logWrites: 10.2 }],
])('%s, 100 times a second, stays below its ceilings', async (name, make, ceilings) => {
  const calls = 200;
  const world = await shopWorld();
  const end = pace(world, make, 100, ['n1', 'n2', 'n3']);
  await world.run(1_500);
  const counts = { frames: 0, logWrites: 0 };
  for (const { disk } of world.machines)
    disk.fault = ({ kind }) => {
      if (kind === 'write') counts.logWrites += 1 / calls;
      return undefined;
    };
  world.network.onArrival = ({ bytes }) => {
    if (bytes[0] === 0xf1 && (bytes[1] ?? 0x07) === 0x07) counts.frames += 1 / calls;
  };
  await world.run(10 * calls);
  if (SHOW) console.log(name, counts);
  for (const counted of ['frames', 'logWrites'] as const) {
    expect.soft(counts[counted], counted).toBeLessThanOrEqual(ceilings[counted]);
    expect.soft(counts[counted], counted).toBeGreaterThan(ceilings[counted] / 2);
  }
  await end();
});

test('[I11] at one write a second, an index follows at once', async () => {
  const world = await shopWorld();
  expect((await delaysOf(world, 'orders', 15, 1_000)).max).toBeLessThan(AT_ONCE_MS);
  expect(gatheredSteps(world)).toBe(0);
});

test('[I11] at 100 writes a second, an index follows within a beat, while that of a quiet table follows at once', async () => {
  const world = await shopWorld([indexedTable('quiet')]);
  const end = pace(world, UPDATE, 100);
  await world.run(1_500);
  // These writes meet all phases of the beat evenly.
  const busy = await delaysOf(world, 'orders', 25, 124);
  expect.soft(busy.median).toBeLessThanOrEqual(70);
  expect.soft(busy.max).toBeLessThan(100 + AT_ONCE_MS);
  expect.soft(gatheredSteps(world)).toBeGreaterThan(0);
  expect.soft((await delaysOf(world, 'quiet', 10, 210)).max).toBeLessThan(AT_ONCE_MS);
  await end();
  await world.run(2_000);
  expect((await delaysOf(world, 'orders', 5, 1_010)).max).toBeLessThan(AT_ONCE_MS);
});

test('[I11] [D3] a reader that waits for the indexes of a busy table waits for no pause', async () => {
  const world = await shopWorld();
  const end = pace(world, UPDATE, 100);
  await world.run(1_500);
  const before = gatheredSteps(world);
  expect.soft((await delaysOf(world, 'orders', 20, 205, 'n1')).max).toBeLessThan(2 * AT_ONCE_MS);
  expect.soft(gatheredSteps(world)).toBeGreaterThan(before);
  // A client that writes and reads in turn keeps the gathering off.
  expect((await delaysOf(world, 'orders', 20, 0, 'n1')).median).toBeLessThan(AT_ONCE_MS);
  await end();
});

test.each(['n1', 'n2'])(
  '[T9] a table is deleted through %s without a pause after a transaction through n1',
  async (via) => {
    const world = await shopWorld();
    const deletion = async (TableName: string, transactions: number) => {
      await callApi(world, 'CreateTable', tableOf(TableName, 'id:N'));
      const TransactItems = Array.from({ length: 20 }, (_, id) => ({
        Put: { TableName, Item: { id: N(id) } },
      }));
      for (let i = 0; i < transactions; i++)
        await callApi(world, 'TransactWriteItems', { TransactItems });
      const began = world.time.now;
      await callApi(world, 'DeleteTable', { TableName }, via);
      return world.time.now - began;
    };
    const usual = await deletion('unused', 0);
    expect(await deletion('used', 1)).toBeLessThan(usual + 2 * AT_ONCE_MS);
  },
);
