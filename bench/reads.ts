import type { Sample } from './harness/comparison.ts';
import { evict } from './harness/device.ts';
import { counts, namesOf, someOf } from './harness/options.ts';
import { processorSeconds, quiet } from './harness/proc.ts';
import { refuse } from './harness/processes.ts';
import { BUILDS, PUBLISH, SERVERS, STARTS, TURNS } from './harness/run.ts';
import type { RunOf, Scenario } from './harness/scenario.ts';
import type { Player } from './harness/turns.ts';
import { connectionsText } from './harness/work.ts';
import { ItemTable } from './items/item-table.ts';
import { Items } from './items/items.ts';
import { each, loopOn, withNeighbour } from './load/loops.ts';
import { ITEMS_PER_PARTITION, itemOf, SHAPE_NAMES } from './shapes.ts';
import { Cluster } from './systems/cluster.ts';
import { indexOn, stringAttributes } from './systems/definitions.ts';

const INDEX = indexOn('pk', 'updatedAt');
const INDEXED = {
  AttributeDefinitions: stringAttributes('pk', 'sk', 'updatedAt'),
  GlobalSecondaryIndexes: [INDEX],
};
/** Each read returns the number of items that it has looked at. */
const READS = {
  scan: { title: 'Scan with a filter', read: scan },
  query: { title: 'Query of 50', read: query(false) },
  projection: { title: 'Query of 50, three values', read: query(true) },
  get: { title: 'GetItem', read: get },
};
const PAGES = ['scan', 'query', 'projection'] as const;
const INDEX_ROWS = PAGES.map((name) => `index-${name}` as const);

const DEFAULTS = {
  rows: someOf([...namesOf(READS), ...INDEX_ROWS, 'neighbour', 'cold'], namesOf(READS)),
  shape: someOf(SHAPE_NAMES, ['order']),
  keys: 50_000,
  nodes: 3,
  connections: counts(66),
  consistent: false,
  ...TURNS,
  ...BUILDS,
  ...STARTS,
  ...PUBLISH,
  ...SERVERS,
};

export const reads: Scenario<typeof DEFAULTS> = {
  about: '[Scan, Query and GetItem](#reads) of items as applications have them.',
  defaults: DEFAULTS,
  tiny: [
    '--rows scan,query,get,index-query,neighbour,cold --keys 500 --seconds 1 --rounds 1 --warm-up 1',
  ],
  play,
};

async function play(run: RunOf<typeof DEFAULTS>): Promise<void> {
  const { rows, keys, nodes, connections, consistent } = run.options;
  if (keys % ITEMS_PER_PARTITION !== 0)
    refuse(`--keys must be a multiple of ${ITEMS_PER_PARTITION}`);

  const clusters = (await run.builds()).map((build) => new Cluster(build, run.directory, nodes));
  const tables = run.options.shape.map((shape) => ({
    shape,
    items: new Items(keys, (number) => itemOf(shape, number)),
    stores: clusters.map(
      (one) => new ItemTable(one, { TableName: shape, ConsistentRead: consistent }),
    ),
    titleOf: (title: string) => (run.options.shape.length > 1 ? `${shape}: ${title}` : title),
  }));
  const quietItems = new Items(1000, (number) => itemOf('flat', number));
  await Promise.all(clusters.map(fill));

  for (const { shape, items, stores, titleOf } of tables) {
    const time = async (name: keyof typeof READS, suffix: string, all: readonly ItemTable[]) => {
      const { title, read } = READS[name];
      const playersOf = (clients: number) =>
        all.map((store) => loopOn(store, clients, () => read(store, items)));
      const sizes = name === 'scan' ? [nodes] : connections;
      await run.warmUp(sizes.flatMap(playersOf));
      for (const size of sizes)
        await run.inTurns(titleOf(`${title}${suffix}, ${connectionsText(size)}`), playersOf(size));
    };
    for (const name of namesOf(READS)) if (rows.includes(name)) await time(name, '', stores);
    const indexes = clusters.map(
      (one) => new ItemTable(one, { TableName: shape, IndexName: INDEX.IndexName }),
    );
    for (const name of PAGES)
      if (rows.includes(`index-${name}`)) await time(name, ', index', indexes);
    if (!rows.includes('neighbour')) continue;
    const players = stores.map((store) => scansBesideGets(store, items));
    await run.warmUp(players);
    await run.inTurns(titleOf("Scan, with the latency of another table's GetItem"), players);
  }
  // These come last, since a restart discards the compiled code.
  for (const { items, stores, titleOf } of rows.includes('cold') ? tables : [])
    await run.compare(titleOf('from the disk, after a restart'), stores, (store) =>
      cold(store, items),
    );

  /** The restart flushes the memtables, so that every build reads all items from its engine. */
  async function fill(cluster: Cluster): Promise<void> {
    await cluster.start();
    const more = INDEX_ROWS.some((name) => rows.includes(name)) ? INDEXED : {};
    for (const { shape, items } of tables)
      await (await ItemTable.create(cluster, shape, more)).load(items.json);
    await (await ItemTable.create(cluster, 'quiet')).load(quietItems.json);
    await cluster.drain();
    await cluster.rest();
    await cluster.stop();
    await cluster.start();
    console.log(`[${process.uptime().toFixed(0)} s] ${cluster.name} has all items`);
  }

  function scansBesideGets(noisy: ItemTable, items: Items): Player {
    const store = new ItemTable(noisy.cluster, { TableName: 'quiet' });
    return withNeighbour(
      loopOn(noisy, 1, () => scan(noisy, items)),
      () => get(store, quietItems),
    );
  }

  /** GetItem and Query are sent so rarely that most pages are still on the disk for the read after them. */
  async function cold(store: ItemTable, items: Items): Promise<Sample> {
    const { cluster } = store;
    await cluster.stop();
    for (const { directory } of cluster.nodes) evict(directory);
    await cluster.start();
    await quiet(store.pids);
    const began = performance.now();
    const cost = async (name: keyof typeof READS, requests: number, itemsOfEach: number) => {
      const before = processorSeconds(store.pids);
      await each(requests, Math.max(...connections), () => READS[name].read(store, items));
      return (1e6 * (processorSeconds(store.pids) - before)) / (requests * itemsOfEach);
    };
    const sample = {
      'GetItem, µs': await cost('get', Math.ceil(keys / 50), 1),
      'Query, µs': await cost('query', Math.ceil(keys / 200), ITEMS_PER_PARTITION),
      'Scan, µs': await cost('scan', 1, keys),
      'all three, ms elapsed': performance.now() - began,
    };
    await quiet(store.pids);
    return sample;
  }
}

async function scan(store: ItemTable, { large, json }: Items): Promise<number> {
  const found = await store.scan();
  if (found !== large) throw new Error(`a Scan has found ${found} items and not ${large}`);
  return json.length;
}

function query(isProjected: boolean) {
  return async (store: ItemTable, items: Items): Promise<number> => {
    const found = await store.query(items.anyKey(), isProjected);
    if (found !== ITEMS_PER_PARTITION) throw new Error(`a Query has found ${found} items`);
    return found;
  };
}

async function get(store: ItemTable, items: Items): Promise<number> {
  await store.get(items.anyKey());
  return 1;
}
