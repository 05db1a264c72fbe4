import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { namesOf, someOf } from './harness/options.ts';
import { refuse } from './harness/processes.ts';
import { BUILDS, PUBLISH, SERVERS, TIMING, type TimedRow } from './harness/run.ts';
import type { RunOf, Scenario } from './harness/scenario.ts';
import { ItemTable } from './items/item-table.ts';
import { Items } from './items/items.ts';
import { BATCH } from './load/client.ts';
import { closedLoop } from './load/loops.ts';
import { ALL_FEATURES } from './report/report.ts';
import { itemOf, SHAPE_NAMES } from './shapes.ts';
import { Cluster, poll } from './systems/cluster.ts';
import { BOTH_IMAGES, indexOn, stringAttributes } from './systems/definitions.ts';
import { DATA_SETS } from './vectors/data-sets.ts';
import { createVectorTable, itemWith, listOf, VECTOR_TABLE } from './vectors/table.ts';

const ALL = ['indexes', 'stream', 'recovery'] as const;
type Feature = (typeof ALL)[number];
/** Each write moves its entry in the first index, and replaces that in the second. */
const INDEX_KEYS = [
  ['status', 'updatedAt'],
  ['sk', 'pk'],
] as const;

const ROWS = [
  'put',
  'lone',
  'update',
  'batch',
  'recovery',
  'stream',
  'indexes',
  'all',
  'update-all',
  'embeddings',
] as const;

const DEFAULTS = {
  rows: someOf(ROWS),
  shape: someOf(SHAPE_NAMES, ['order']),
  keys: 50_000,
  nodes: 3,
  connections: 66,
  ...TIMING,
  ...BUILDS,
  ...PUBLISH,
  ...SERVERS,
};

export const writes: Scenario<typeof DEFAULTS> = {
  about:
    '[Writes](#writes) of such items with indexes, a stream and recovery. It also measures batches and embeddings.',
  defaults: DEFAULTS,
  tiny: ['--rows put,batch,update-all --keys 500 --seconds 1 --rounds 1 --warm-up 1'],
  play,
};

async function play(run: RunOf<typeof DEFAULTS>): Promise<void> {
  const { rows, keys, nodes, connections } = run.options;
  const [shape = 'order', another] = run.options.shape;
  if (another) refuse('--shape takes one shape');

  const clusters = await Promise.all(
    (await run.builds()).map((build) => {
      const store = join(run.directory, `backups-${build.firstPort}`);
      mkdirSync(store);
      // With the default interval, each round would wait ten seconds for its archive.
      const flags = ['--backup-store', store, '--archive-interval', '1s'];
      return new Cluster(build, run.directory, nodes, flags).start();
    }),
  );
  const items = new Items(keys, (number) => itemOf(shape, number));
  const tables = new Map<string, ItemTable[]>();
  const singleWrites = {
    put: () => rowOf('PutItem, bare table', [], put),
    lone: () => rowOf('PutItem, one connection', [], (store) => store.put(items.changed(), 0), 1),
    update: () => rowOf('UpdateItem, bare table', [], update),
    recovery: () => rowOf('PutItem with recovery', ['recovery'], put),
    stream: () => rowOf('PutItem with a stream', ['stream'], put),
    indexes: () => rowOf('PutItem with two indexes', ['indexes'], put),
    all: () => rowOf(ALL_FEATURES, ALL, put),
    'update-all': () => rowOf('UpdateItem with all three', ALL, update),
  } satisfies Record<Exclude<(typeof ROWS)[number], 'batch' | 'embeddings'>, unknown>;
  const timed: TimedRow<ItemTable>[] = [];
  for (const name of namesOf(singleWrites))
    if (rows.includes(name)) timed.push(await singleWrites[name]());
  await run.timeInTurn(timed);
  if (rows.includes('batch')) await timeBatches();
  if (rows.includes('embeddings')) await timeEmbeddings();

  function put(store: ItemTable): Promise<unknown> {
    return store.put(items.changed());
  }

  function update(store: ItemTable): Promise<unknown> {
    return store.update(items.anyKey(), items.draws.status(), items.draws.date());
  }

  function createStores(table: string): Promise<ItemTable[]> {
    return Promise.all(clusters.map((cluster) => ItemTable.create(cluster, table)));
  }

  async function rowOf(
    title: string,
    features: readonly Feature[],
    write: typeof put,
    clients = connections,
  ): Promise<TimedRow<ItemTable>> {
    const table = ['items', ...features].join('-');
    const subjects = tables.get(table) ?? (await createLoaded(table, features));
    tables.set(table, subjects);
    const load = (store: ItemTable, seconds: number) =>
      closedLoop(clients, seconds, () => write(store).then(() => 1));
    return { title, subjects, workload: { load, drain: ({ cluster }) => cluster.drain() } };
  }

  async function createLoaded(table: string, features: readonly Feature[]): Promise<ItemTable[]> {
    const stores = await createStores(table);
    await Promise.all(stores.map((store) => store.load(items.json)));
    const adders = { indexes: addIndexes, stream: addStream, recovery: addRecovery };
    for (const feature of features)
      await Promise.all(clusters.map((cluster) => adders[feature](cluster, table)));
    return stores;
  }

  async function timeBatches(): Promise<void> {
    const batch = () => Array.from({ length: BATCH }, () => items.added());
    await run.time('BatchWriteItem of 25', await createStores('batches'), {
      load: (store, seconds) =>
        closedLoop(16, seconds, () => store.writeBatch(batch()).then(() => BATCH)),
    });
  }

  async function timeEmbeddings(): Promise<void> {
    const data = DATA_SETS.random();
    const lists = Array.from({ length: 1000 }, (_, id) => listOf(data.at(id)));
    let id = 0;
    const batch = () =>
      Array.from({ length: BATCH }, () => itemWith(id++, items.draws.pick(lists)));
    await Promise.all(clusters.map((cluster) => createVectorTable(cluster, data)));
    await run.time(`loading embeddings of ${data.dimensions} dimensions`, clusters, {
      load: ({ client }, seconds) =>
        closedLoop(4, seconds, () => client.writeBatch(VECTOR_TABLE, batch()).then(() => BATCH)),
      drain: (cluster) => cluster.drain(),
    });
  }
}

async function addIndexes(cluster: Cluster, TableName: string): Promise<void> {
  for (const [hash, range] of INDEX_KEYS) {
    await cluster.alter('UpdateTable', TableName, {
      AttributeDefinitions: stringAttributes(hash, range),
      GlobalSecondaryIndexUpdates: [{ Create: indexOn(hash, range) }],
    });
  }
}

function addStream(cluster: Cluster, TableName: string): Promise<void> {
  return cluster.alter('UpdateTable', TableName, BOTH_IMAGES);
}

async function addRecovery({ client }: Cluster, TableName: string): Promise<void> {
  await client.ask('UpdateContinuousBackups', {
    TableName,
    PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true },
  });
  await poll('recovery is on', async () => {
    const state = await client.send('DescribeContinuousBackups', JSON.stringify({ TableName }));
    return state.includes('LatestRestorableDateTime');
  });
}
