import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { counts, namesOf, someOf } from './harness/options.ts';
import { refuse } from './harness/processes.ts';
import { BUILDS, PUBLISH, SERVERS, STARTS, TURNS } from './harness/run.ts';
import type { RunOf, Scenario } from './harness/scenario.ts';
import { LONG_TURN_MS, type Player } from './harness/turns.ts';
import { connectionsText } from './harness/work.ts';
import { ItemTable } from './items/item-table.ts';
import { Items } from './items/items.ts';
import { BATCH } from './load/client.ts';
import { loopOn } from './load/loops.ts';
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

/** Returns the number of requests that have taken effect. */
type Write = (store: ItemTable, items: Items) => Promise<number>;

const put: Write = (store, items) => store.put(items.changed()).then(() => 1);
const update: Write = (store, items) => store.update(items.anyChange()).then(() => 1);
const transact: Write = (store, items) => {
  const first = items.anyChange();
  return store.transact([first, items.anyChange(first)]).then(Number);
};

const SINGLE_WRITES = {
  put: ['PutItem, bare table', [], put],
  update: ['UpdateItem, bare table', [], update],
  transaction: ['transaction of two updates', [], transact],
  recovery: ['PutItem with recovery', ['recovery'], put],
  stream: ['PutItem with a stream', ['stream'], put],
  indexes: ['PutItem with two indexes', ['indexes'], put],
  production: ['PutItem with two indexes and a stream', ['indexes', 'stream'], put],
  all: [ALL_FEATURES, ALL, put],
  'update-all': ['UpdateItem with all three', ALL, update],
} satisfies Record<string, readonly [title: string, features: readonly Feature[], Write]>;

/** One kind of single writes. */
interface Row {
  /** The title names the number of connections only if the run has several. */
  readonly titleOf: (clients: number) => string;
  /** One player for each build. */
  readonly playersOf: (clients: number) => Player[];
}

const DEFAULTS = {
  rows: someOf([...namesOf(SINGLE_WRITES), 'batch', 'embeddings']),
  shape: someOf(SHAPE_NAMES, ['order']),
  keys: 50_000,
  nodes: 3,
  connections: counts(66),
  ...TURNS,
  ...BUILDS,
  ...STARTS,
  ...PUBLISH,
  ...SERVERS,
};

export const writes: Scenario<typeof DEFAULTS> = {
  about:
    '[Writes](#writes) of such items with indexes, a stream and recovery. It also measures batches and embeddings.',
  defaults: DEFAULTS,
  tiny: ['--rows put,transaction,batch,update-all --keys 500 --seconds 1 --rounds 1 --warm-up 1'],
  play,
};

async function play(run: RunOf<typeof DEFAULTS>): Promise<void> {
  const { rows, keys, nodes, connections, compare } = run.options;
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
  const chosen: Row[] = [];
  for (const name of namesOf(SINGLE_WRITES))
    if (rows.includes(name)) chosen.push(await rowOf(name));
  if (compare || run.profiler) for (const row of chosen) await timeBuilds(row);
  else if (chosen.length > 0) await timeFeatures(chosen);
  if (rows.includes('batch')) await timeBatches();
  if (rows.includes('embeddings')) await timeEmbeddings();

  async function timeBuilds({ titleOf, playersOf }: Row): Promise<void> {
    await run.warmUp(connections.flatMap(playersOf));
    for (const clients of connections) await run.inTurns(titleOf(clients), playersOf(clients));
  }

  /** The rows of the one build take turns with each other. */
  async function timeFeatures(all: readonly Row[]): Promise<void> {
    const playersWith = (clients: number) =>
      all.flatMap(({ titleOf, playersOf }) =>
        playersOf(clients).map((player) => ({ ...player, name: titleOf(clients) })),
      );
    await run.warmUp(connections.flatMap(playersWith));
    for (const clients of connections)
      await run.againstFirst(playersWith(clients), { turnMs: LONG_TURN_MS });
  }

  function createStores(table: string): Promise<ItemTable[]> {
    return Promise.all(clusters.map((cluster) => ItemTable.create(cluster, table)));
  }

  async function rowOf(name: keyof typeof SINGLE_WRITES): Promise<Row> {
    const [title, features, write] = SINGLE_WRITES[name];
    const table = ['items', ...features].join('-');
    const stores = tables.get(table) ?? (await createLoaded(table, features));
    tables.set(table, stores);
    return {
      titleOf: (clients) =>
        connections.length > 1 ? `${title}, ${connectionsText(clients)}` : title,
      playersOf: (clients) =>
        stores.map((store) => writersOn(store.cluster, clients, () => write(store, items))),
    };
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
    const players = (await createStores('batches')).map((store) =>
      writersOn(store.cluster, 16, () => store.writeBatch(batch()).then(() => BATCH)),
    );
    await run.warmUp(players);
    await run.inTurns('BatchWriteItem of 25', players);
  }

  async function timeEmbeddings(): Promise<void> {
    const data = DATA_SETS.random();
    const lists = Array.from({ length: 1000 }, (_, id) => listOf(data.at(id)));
    let id = 0;
    const batch = () =>
      Array.from({ length: BATCH }, () => itemWith(id++, items.draws.pick(lists)));
    await Promise.all(clusters.map((cluster) => createVectorTable(cluster, data)));
    const players = clusters.map((cluster) =>
      writersOn(cluster, 4, () =>
        cluster.client.writeBatch(VECTOR_TABLE, batch()).then(() => BATCH),
      ),
    );
    await run.warmUp(players);
    await run.inTurns(`loading embeddings of ${data.dimensions} dimensions`, players);
  }
}

function writersOn(cluster: Cluster, clients: number, write: () => Promise<number>): Player {
  return { ...loopOn(cluster, clients, write), drain: () => cluster.drain() };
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
