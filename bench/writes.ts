import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { someOf } from './harness/options.ts';
import { refuse } from './harness/processes.ts';
import { BUILDS, PUBLISH, SERVERS, TIMING } from './harness/run.ts';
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

const TableName = 'items';
const ALL = ['indexes', 'stream', 'recovery'] as const;
type Feature = (typeof ALL)[number];
/** Each write moves its entry in the first index, and replaces that in the second. */
const INDEX_KEYS = [
  ['status', 'updatedAt'],
  ['sk', 'pk'],
] as const;

/** The rows run in this order, so that the indexes are built once. */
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
  let loaded: ItemTable[] | undefined;
  let enabled: readonly Feature[] = [];
  const measures: Record<(typeof ROWS)[number], () => Promise<void>> = {
    put: () => timeWrites('PutItem, bare table', [], put),
    lone: () =>
      timeWrites('PutItem, one connection', [], (store) => store.put(items.changed(), 0), 1),
    update: () => timeWrites('UpdateItem, bare table', [], update),
    batch: timeBatches,
    recovery: () => timeWrites('PutItem with recovery', ['recovery'], put),
    stream: () => timeWrites('PutItem with a stream', ['stream'], put),
    indexes: () => timeWrites('PutItem with two indexes', ['indexes'], put),
    all: () => timeWrites(ALL_FEATURES, ALL, put),
    'update-all': () => timeWrites('UpdateItem with all three', ALL, update),
    embeddings: timeEmbeddings,
  };
  for (const name of ROWS) if (rows.includes(name)) await measures[name]();

  function put(store: ItemTable): Promise<unknown> {
    return store.put(items.changed());
  }

  function update(store: ItemTable): Promise<unknown> {
    return store.update(items.anyKey(), items.draws.status(), items.draws.date());
  }

  function createStores(table: string): Promise<ItemTable[]> {
    return Promise.all(clusters.map((cluster) => ItemTable.create(cluster, table)));
  }

  async function timeWrites(
    title: string,
    features: readonly Feature[],
    write: typeof put,
    clients?: number,
  ): Promise<void> {
    if (!loaded) {
      loaded = await createStores(TableName);
      await Promise.all(loaded.map((store) => store.load(items.json)));
    }
    await switchTo(features);
    const load = (store: ItemTable, seconds: number) =>
      closedLoop(clients ?? connections, seconds, () => write(store).then(() => 1));
    await run.time<ItemTable>(title, loaded, { load, drain: ({ cluster }) => cluster.drain() });
  }

  async function switchTo(features: readonly Feature[]): Promise<void> {
    const switches = { indexes: addIndexes, stream: switchStream, recovery: switchRecovery };
    for (const feature of ALL) {
      const isOn = features.includes(feature);
      if (isOn !== enabled.includes(feature))
        await Promise.all(clusters.map((cluster) => switches[feature](cluster, isOn)));
    }
    enabled = features;
  }

  async function timeBatches(): Promise<void> {
    const batch = () => Array.from({ length: BATCH }, () => items.added());
    await run.time('BatchWriteItem of 25', await createStores('batches'), {
      load: (store, seconds) =>
        closedLoop(16, seconds, () => store.writeBatch(batch()).then(() => BATCH)),
    });
  }

  async function timeEmbeddings(): Promise<void> {
    await switchTo(enabled.filter((feature) => feature !== 'recovery'));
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

async function addIndexes(cluster: Cluster): Promise<void> {
  for (const [hash, range] of INDEX_KEYS) {
    await cluster.alter('UpdateTable', TableName, {
      AttributeDefinitions: stringAttributes(hash, range),
      GlobalSecondaryIndexUpdates: [{ Create: indexOn(hash, range) }],
    });
  }
}

function switchStream(cluster: Cluster, isOn: boolean): Promise<void> {
  return cluster.alter(
    'UpdateTable',
    TableName,
    isOn ? BOTH_IMAGES : { StreamSpecification: { StreamEnabled: false } },
  );
}

async function switchRecovery({ client }: Cluster, isOn: boolean): Promise<void> {
  await client.ask('UpdateContinuousBackups', {
    TableName,
    PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: isOn },
  });
  await poll('recovery is switched', async () => {
    const state = await client.send('DescribeContinuousBackups', JSON.stringify({ TableName }));
    return state.includes('LatestRestorableDateTime') === isOn;
  });
}
