/**
 * Writes to a table as it is in production. Times are the processor time of all servers for one item, until indexes and the archive have it.
 * The table is loaded once, and its features are switched between the rows.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { namesOf, someOf } from './harness/options.ts';
import { giveUp } from './harness/processes.ts';
import { BUILDS, PUBLISH, Run, SERVERS, TIMING } from './harness/run.ts';
import {
  BOTH_IMAGES,
  DEFINITION,
  FlotillaStore,
  indexOn,
  stringAttributes,
} from './items/flotilla-store.ts';
import { Items } from './items/items.ts';
import { startMongoDbStores } from './items/mongodb-store.ts';
import type { ItemStore } from './items/store.ts';
import { BATCH } from './load/client.ts';
import { closedLoop } from './load/loops.ts';
import { ALL_FEATURES } from './report/report.ts';
import { itemOf, SHAPE_NAMES } from './shapes.ts';
import { Cluster, poll } from './systems/cluster.ts';
import { DATA_SETS } from './vectors/data-sets.ts';
import { createVectorTable, itemWith, listOf, VECTOR_TABLE } from './vectors/table.ts';

const TableName = 'items';
const IMPORTED_ITEMS = 10_000;
const ALL = ['indexes', 'stream', 'recovery'] as const;
type Feature = (typeof ALL)[number];
/** Each write moves its entry in the first index, and replaces that in the second. */
const INDEX_KEYS = [
  ['status', 'updatedAt'],
  ['sk', 'pk'],
] as const;

/** The rows run in this order, so that the indexes are built once. */
const ROWS = {
  put: () => timeWrites('PutItem, bare table', [], put),
  lone: () =>
    timeWrites('PutItem, one connection', [], (store) => store.put(items.changed(), 0), 1),
  update: () => timeWrites('UpdateItem, bare table', [], update),
  batch: timeBatches,
  import: timeImports,
  recovery: () => timeWrites('PutItem with recovery', ['recovery'], put),
  stream: () => timeWrites('PutItem with a stream', ['stream'], put),
  indexes: () => timeWrites('PutItem with two indexes', ['indexes'], put),
  all: () => timeWrites(ALL_FEATURES, ALL, put),
  'update-all': () => timeWrites('UpdateItem with all three', ALL, update),
  embeddings: timeEmbeddings,
};

const run = new Run({
  name: 'writes',
  options: {
    rows: someOf(namesOf(ROWS)),
    shape: someOf(SHAPE_NAMES, ['order']),
    keys: 50_000,
    nodes: 3,
    connections: 66,
    vs: someOf(['mongodb'], []),
    ...TIMING,
    ...BUILDS,
    ...PUBLISH,
    ...SERVERS,
  },
});
const { rows, keys, nodes, connections, vs } = run.options;
const [shape = 'order', another] = run.options.shape;
if (another) giveUp('--shape takes one shape');

const mongoDb = vs.length > 0 && (await startMongoDbStores(run.directory, run.firstPort()));
const bucket = join(run.directory, 'bucket');
mkdirSync(bucket);
const clusters = await Promise.all(
  (await run.builds()).map((build) => {
    const store = join(run.directory, `backups-${build.firstPort}`);
    mkdirSync(store);
    // With the default interval, each round would wait ten seconds for its archive.
    const flags = [
      '--backup-store',
      store,
      '--archive-interval',
      '1s',
      '--buckets',
      `bench=${bucket}`,
    ];
    return new Cluster(build, run.directory, nodes, flags).start();
  }),
);
const items = new Items(keys, (number) => itemOf(shape, number));
let loaded: ItemStore[] | undefined;
let enabled: readonly Feature[] = [];
for (const name of namesOf(ROWS)) if (rows.includes(name)) await ROWS[name]();
await run.finish();

function put(store: ItemStore): Promise<unknown> {
  return store.put(items.changed());
}

function update(store: ItemStore): Promise<unknown> {
  return store.update(items.anyKey(), items.draws.status(), items.draws.date());
}

async function createStores(table: string): Promise<ItemStore[]> {
  const ours = await Promise.all(clusters.map((cluster) => FlotillaStore.create(cluster, table)));
  return mongoDb ? [...ours, mongoDb(table)] : ours;
}

async function timeWrites(
  title: string,
  features: readonly Feature[],
  write: typeof put,
  clients?: number,
): Promise<void> {
  if (!loaded) {
    loaded = await createStores(TableName);
    await Promise.all(loaded.map((store) => items.load(store)));
  }
  await switchTo(features);
  const load = (store: ItemStore, seconds: number) =>
    closedLoop(clients ?? connections, seconds, () => write(store).then(() => 1));
  if (features.length === 0) return run.time(title, loaded, { load });
  const ours = loaded.filter((store) => store instanceof FlotillaStore);
  await run.time<FlotillaStore>(title, ours, { load, drain: ({ cluster }) => cluster.drain() });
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

async function timeBatches(): Promise<void> {
  const batch = () => Array.from({ length: BATCH }, () => items.added());
  await run.time('BatchWriteItem of 25', await createStores('batches'), {
    load: (store, seconds) =>
      closedLoop(16, seconds, () => store.writeBatch(batch()).then(() => BATCH)),
  });
}

/** Each round imports the same file into a new table. */
async function timeImports(): Promise<void> {
  const lines = items.json.slice(0, IMPORTED_ITEMS).map((item) => `{"Item":${item}}\n`);
  writeFileSync(join(bucket, 'items.json'), lines.join(''));
  type Described = { ImportTableDescription: Record<string, unknown> };
  let imports = 0;
  await run.time('ImportTable', clusters, {
    async load({ client }) {
      const ask = async (operation: string, content: object) =>
        (await client.ask<Described>(operation, content)).ImportTableDescription;
      let state = await ask('ImportTable', {
        S3BucketSource: { S3Bucket: 'bench' },
        InputFormat: 'DYNAMODB_JSON',
        TableCreationParameters: { TableName: `imported-${imports++}`, ...DEFINITION },
      });
      await poll('the import ends', async () => {
        state = await ask('DescribeImport', { ImportArn: state['ImportArn'] });
        return state['ImportStatus'] !== 'IN_PROGRESS';
      });
      if (state['ImportedItemCount'] !== lines.length)
        giveUp(`an import failed: ${JSON.stringify(state)}`);
      return lines.length;
    },
  });
}

async function timeEmbeddings(): Promise<void> {
  await switchTo(enabled.filter((feature) => feature !== 'recovery'));
  const data = DATA_SETS.random();
  const lists = Array.from({ length: 1000 }, (_, id) => listOf(data.at(id)));
  let id = 0;
  const batch = () => Array.from({ length: BATCH }, () => itemWith(id++, items.draws.pick(lists)));
  await Promise.all(clusters.map((cluster) => createVectorTable(cluster, data)));
  await run.time(`loading embeddings of ${data.dimensions} dimensions`, clusters, {
    load: ({ client }, seconds) =>
      closedLoop(4, seconds, () => client.writeBatch(VECTOR_TABLE, batch()).then(() => BATCH)),
    drain: (cluster) => cluster.drain(),
  });
}
