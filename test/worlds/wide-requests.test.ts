import { beforeAll, expect, test } from 'vitest';
import { fromHex, utf8, utf8Text } from '../../src/base/bytes/index.ts';
import { SEES_ALL } from '../../src/cluster/node/index.ts';
import { ClusterClient } from '../../src/cluster/router/index.ts';
import { IndexCheck } from '../../src/cluster/service/index.ts';
import { checkIndex } from '../../src/server/doctor/index.ts';
import { assertDone } from '../../src/sim/clients/requests.ts';
import { SimRandom, type World } from '../../src/sim/index.ts';
import { clientOn } from '../../src/tools/client/index.ts';
import { checkpointsInMemory } from '../../src/tools/triggers/checkpoints.ts';
import { firstStart } from '../../src/tools/triggers/first-start.ts';
import { BackupWorld, ON } from '../support/backups.ts';
import { mapOf } from '../support/nodes.ts';
import { STREAM_OFF, streamOn, tableNamed, tableWithKey } from '../support/streams.ts';
import { vectorIndex } from '../support/vectors.ts';
import { nodeOf, sendApi } from '../support/world.ts';

const [NODES, GROUPS, SHARDS, INDEXES, TABLES] = [12, 24, 96, 19, 25];
const ROUND_TRIP_MS = 80;
const TableName = 'wide';

const range = (length: number) => Array.from({ length }, (_, i) => i);
const KEYS = range(100).map((i) => ({ pk: { S: `k${i}` } }));
const VECTOR = { L: [{ N: '1' }, { N: '2' }] };
const itemOf = (key: object) => ({ ...key, g: { S: 'same' }, v: VECTOR });
const indexOf = (IndexName: string) => ({
  IndexName,
  KeySchema: [{ AttributeName: 'g', KeyType: 'HASH' }],
  Projection: { ProjectionType: 'KEYS_ONLY' },
});
const AttributeDefinitions = ['pk', 'g'].map((AttributeName) => ({
  AttributeName,
  AttributeType: 'S',
}));
const OTHERS = range(TABLES).map((i) => `other-${i}`);

let one: BackupWorld;
let world: World;

async function api(operation: string, input: object) {
  const response = await sendApi(world, operation, input);
  assertDone(response);
  return JSON.parse(utf8Text(response.body) || '{}');
}

/** Returns the number of items in all pages. */
async function select(Statement: string): Promise<number> {
  let [count, NextToken] = [0, undefined];
  do {
    const page = await api('ExecuteStatement', { Statement, NextToken, ConsistentRead: true });
    count += page.Items.length;
    NextToken = page.NextToken;
  } while (NextToken);
  return count;
}

/** A tool, which is as far from its node as the nodes are from each other. */
const afar = () => new Promise<void>((resolve) => world.time.after(ROUND_TRIP_MS, resolve));
const client = clientOn(
  {
    async send(target, text) {
      await afar();
      const { status, body } = await sendApi(world, '', {}, 'n1', { target, body: utf8(text) });
      return { status, text: utf8Text(body) };
    },
  },
  { pauseMsFirst: 0, pauseMsMax: 0, attemptsMax: 1 },
);

const isAtRest = () =>
  !mapOf(world).backups?.jobs.length &&
  mapOf(world).tables.every(
    ({ status, spec }) =>
      status === 'ACTIVE' &&
      !spec.globalIndexes?.some(({ filled, isDeleted }) => filled || isDeleted),
  );
async function untilAtRest(): Promise<void> {
  do await afar();
  while (!isAtRest());
}

beforeAll(async () => {
  one = await BackupWorld.start(1, {
    nodes: NODES,
    groups: GROUPS,
    thresholds: { archiveMs: 10_000 },
  });
  world = one.world;
  world.checks.end();
  await one.create('indexed', 0, {
    AttributeDefinitions,
    GlobalSecondaryIndexes: range(INDEXES).map((i) => indexOf(`by-${i}`)),
  });
  await one.create('pattern', 0, {
    AttributeDefinitions,
    GlobalSecondaryIndexes: [indexOf('by-g')],
    VectorIndexes: [vectorIndex('near')],
  });
  await world.settle(Promise.all(OTHERS.map((name) => api('CreateTable', tableWithKey(name)))));
  await world.run(1_000);
  world.network.distanceMs = () => ROUND_TRIP_MS / 2;
  await world.run(2_000);
});

/** Only the controller can be told the number of shards. */
async function createWide(): Promise<void> {
  const spec = { ...tableNamed(world, 'pattern').spec, name: TableName };
  const command = {
    kind: 'create-table',
    spec,
    uuid: 'wide',
    createdAt: 0,
    shards: SHARDS,
  } as const;
  const leader = world.leader(0)?.name ?? '';
  await nodeOf(world, 'n1').askController(leader, { kind: 'command', command }, 5_000);
  await untilAtRest();
}

const update = async (change: object) => {
  await api('UpdateTable', { TableName, ...change });
  await untilAtRest();
};
const statements = (text: (key: string) => string, count: number) =>
  KEYS.slice(0, count).map(({ pk }) => ({ Statement: text(pk.S) }));
const ofOthers = (request: object) => Object.fromEntries(OTHERS.map((name) => [name, request]));
let [StreamArn, BackupArn, ShardId, ShardIterator] = ['', '', '', ''];

/** Each row has the number of round trips that it may take. It works on what the rows before it have left. */
const ROWS: readonly (readonly [string, number, () => Promise<unknown>])[] = [
  ['CreateTable', 8, createWide],
  ['UpdateTable: a stream', 12, () => update(streamOn())],
  [
    'BatchWriteItem',
    8,
    () =>
      api('BatchWriteItem', {
        RequestItems: {
          wide: KEYS.slice(0, 25).map((key) => ({ PutRequest: { Item: itemOf(key) } })),
        },
      }),
  ],
  [
    'TransactWriteItems',
    8,
    () =>
      api('TransactWriteItems', {
        TransactItems: KEYS.map((key) => ({ Put: { TableName, Item: itemOf(key) } })),
      }),
  ],
  [
    'BatchGetItem',
    8,
    () => api('BatchGetItem', { RequestItems: { wide: { Keys: KEYS, ConsistentRead: true } } }),
  ],
  [
    'BatchGetItem in many tables',
    8,
    () =>
      api('BatchGetItem', {
        RequestItems: ofOthers({ Keys: KEYS.slice(0, 4), ConsistentRead: true }),
      }),
  ],
  [
    'BatchWriteItem in many tables',
    8,
    () => api('BatchWriteItem', { RequestItems: ofOthers([{ PutRequest: { Item: KEYS[0] } }]) }),
  ],
  [
    'TransactGetItems',
    8,
    () =>
      api('TransactGetItems', { TransactItems: KEYS.map((Key) => ({ Get: { TableName, Key } })) }),
  ],
  [
    'a transaction in many missing tables',
    8,
    async () => {
      const TransactStatements = OTHERS.map((name) => ({
        Statement: `DELETE FROM "no-${name}" WHERE pk = 'k'`,
      }));
      expect(
        (await sendApi(world, 'ExecuteTransaction', { TransactStatements })).error,
      ).toBeDefined();
    },
  ],
  [
    'BatchExecuteStatement',
    8,
    () =>
      api('BatchExecuteStatement', {
        Statements: statements((key) => `UPDATE wide SET n = 1 WHERE pk = '${key}'`, 25),
      }),
  ],
  [
    'ExecuteTransaction',
    8,
    () =>
      api('ExecuteTransaction', {
        TransactStatements: statements((key) => `UPDATE wide SET n = 2 WHERE pk = '${key}'`, 100),
      }),
  ],
  [
    'Scan',
    12,
    async () =>
      expect(await api('Scan', { TableName, ConsistentRead: true })).toMatchObject({ Count: 100 }),
  ],
  ['SELECT of all items', 12, async () => expect(await select('SELECT * FROM wide')).toBe(100)],
  [
    'SELECT of 50 partitions',
    40,
    async () => {
      const keys = KEYS.slice(0, 50).map(({ pk }) => `'${pk.S}'`);
      expect(await select(`SELECT * FROM wide WHERE pk IN [${keys}]`)).toBe(50);
    },
  ],
  [
    'Query of an index',
    8,
    () =>
      api('Query', {
        TableName,
        IndexName: 'by-g',
        KeyConditionExpression: 'g = :g',
        ExpressionAttributeValues: { ':g': { S: 'same' } },
      }),
  ],
  ['Scan of an index', 8, () => api('Scan', { TableName, IndexName: 'by-g' })],
  [
    'SearchVectors',
    8,
    () => api('SearchVectors', { TableName, IndexName: 'near', SearchVector: VECTOR.L, TopK: 9 }),
  ],
  [
    'DescribeTable',
    8,
    async () => {
      StreamArn = (await api('DescribeTable', { TableName })).Table.LatestStreamArn;
    },
  ],
  ['DescribeTable with many indexes', 8, () => api('DescribeTable', { TableName: 'indexed' })],
  ['ListTables', 8, () => api('ListTables', {})],
  ['ListStreams', 8, () => api('ListStreams', {})],
  [
    'DescribeStream',
    8,
    async () => {
      const { Shards } = (await api('DescribeStream', { StreamArn })).StreamDescription;
      expect(Shards).toHaveLength(SHARDS);
      ShardId = Shards[0].ShardId;
    },
  ],
  [
    'GetShardIterator',
    8,
    async () => {
      ({ ShardIterator } = await api('GetShardIterator', {
        StreamArn,
        ShardId,
        ShardIteratorType: 'TRIM_HORIZON',
      }));
    },
  ],
  ['GetRecords', 8, () => api('GetRecords', { ShardIterator })],
  [
    'the first start of a trigger',
    40,
    async () => {
      const progress = { start: undefined, shards: new Map() };
      const settings = { table: TableName, from: 'latest', notice() {} } as const;
      await firstStart(client, settings, checkpointsInMemory(undefined, afar), progress, undefined);
      expect(progress.shards.size).toBe(SHARDS);
    },
  ],
  ['the status', 8, () => nodeOf(world, 'n1').status({}, SEES_ALL)],
  // It holds only a few items at a time, so that its time grows with their number.
  [
    "the doctor's check of an index",
    160,
    async () => {
      const [node, clock] = [nodeOf(world, 'n1'), world.machine('n1').process?.clock];
      if (!clock) throw new Error('n1 does not run');
      const check = new IndexCheck(
        node,
        new ClusterClient(node, clock, new SimRandom(1, 'doctor')),
      );
      const index = { table: TableName, index: 'by-g', isGlobal: true };
      expect(
        await checkIndex(
          index,
          (slice) =>
            check.compare({
              ...slice,
              after: slice.after === undefined ? undefined : fromHex(slice.after),
            }),
          100,
        ),
      ).toMatchObject({ state: 'ok' });
    },
  ],
  [
    'UpdateTimeToLive',
    8,
    () =>
      api('UpdateTimeToLive', {
        TableName,
        TimeToLiveSpecification: { AttributeName: 't', Enabled: true },
      }),
  ],
  [
    'UpdateTable: a new index',
    20,
    () =>
      update({ AttributeDefinitions, GlobalSecondaryIndexUpdates: [{ Create: indexOf('later') }] }),
  ],
  [
    'UpdateTable: an index less',
    12,
    () => update({ GlobalSecondaryIndexUpdates: [{ Delete: { IndexName: 'later' } }] }),
  ],
  [
    'CreateBackup',
    40,
    async () => {
      ({ BackupArn } = (
        await api('CreateBackup', { TableName, BackupName: 'first' })
      ).BackupDetails);
    },
  ],
  ['the rest of the backup', 8, untilAtRest],
  ['DescribeBackup', 8, () => api('DescribeBackup', { BackupArn })],
  ['ListBackups', 8, () => api('ListBackups', {})],
  [
    'RestoreTableFromBackup',
    40,
    async () => {
      await api('RestoreTableFromBackup', { BackupArn, TargetTableName: 'restored' });
      await untilAtRest();
    },
  ],
  ['UpdateContinuousBackups', 40, () => api('UpdateContinuousBackups', { TableName, ...ON })],
  ['DescribeContinuousBackups', 8, () => api('DescribeContinuousBackups', { TableName })],
  ['UpdateTable: no stream', 12, () => update(STREAM_OFF)],
  [
    'DeleteTable after a transaction',
    20,
    async () => {
      await api('TransactWriteItems', {
        TransactItems: KEYS.map((Key) => ({ Delete: { TableName, Key } })),
      });
      await api('DeleteTable', { TableName });
      await untilAtRest();
    },
  ],
];

test('[D5] no operation asks one shard, group or table after the other', async () => {
  for (const [name, roundTripsMax, work] of ROWS) {
    const began = world.time.now;
    await world.settle(work());
    const roundTrips = (world.time.now - began) / ROUND_TRIP_MS;
    expect.soft(roundTrips, name).toBeLessThanOrEqual(roundTripsMax);
    await world.run(500);
  }
});
