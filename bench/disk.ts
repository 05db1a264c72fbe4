import { parseAttributeMap, sizeOfItem } from '../src/state/item/index.ts';
import { someOf } from './harness/options.ts';
import { PUBLISH, SERVERS } from './harness/run.ts';
import type { RunOf, Scenario } from './harness/scenario.ts';
import { type DiskUse, ItemTable } from './items/item-table.ts';
import { Items } from './items/items.ts';
import { Draws, type Item, itemOf, SHAPE_NAMES, type Value } from './shapes.ts';
import { Cluster } from './systems/cluster.ts';
import { BOTH_IMAGES } from './systems/definitions.ts';

const CASES = ['random-order', 'optional', 'stream'] as const;
const draws = new Draws(-1);
const OPTIONAL = Array.from({ length: 32 }, (_, i) => `${draws.word()}${draws.name(1)}${i}`);

const DEFAULTS = {
  rows: someOf([...SHAPE_NAMES, ...CASES], ['order', ...CASES]),
  keys: 20_000,
  compare: '',
  ...PUBLISH,
  ...SERVERS,
};

export const disk: Scenario<typeof DEFAULTS> = {
  about: 'The [disk space](#disk-space) of items and streams.',
  defaults: DEFAULTS,
  tiny: ['--rows order,stream --keys 500'],
  play,
};

async function play(run: RunOf<typeof DEFAULTS>): Promise<void> {
  const { rows, keys } = run.options;
  const builds = await run.builds();
  const order = (number: number) => itemOf('order', number);

  const needsOrders = rows.some((name) => ['order', 'random-order', 'stream'].includes(name));
  const orders = needsOrders ? await measure('order', order) : [];
  for (const shape of SHAPE_NAMES)
    if (shape !== 'order' && rows.includes(shape))
      await measure(shape, (number) => itemOf(shape, number));
  if (rows.includes('random-order'))
    await measure('order, attributes in random order', (number) => shuffled(order(number)), orders);
  if (rows.includes('optional')) {
    const half = (names: readonly string[]) => names.slice(names.length / 2);
    const fixed = await measure('the same 16 attributes', (number) =>
      withOptional(number, half(OPTIONAL)),
    );
    await measure(
      'any 16 of 32 attributes',
      (number) => withOptional(number, half(draws.shuffled(OPTIONAL))),
      fixed,
    );
  }
  if (rows.includes('stream')) await measureStream();

  function onNewNodes(fill: (store: ItemTable) => Promise<void>): Promise<DiskUse[]> {
    return Promise.all(
      builds.map(async (build) => {
        const cluster = await new Cluster(build, run.directory, 1).start();
        const store = await ItemTable.create(cluster, 'items');
        await fill(store);
        const used = await store.diskUse();
        await cluster.remove();
        return used;
      }),
    );
  }

  /** `fixed` has the space of as many items with one layout. */
  async function measure(
    title: string,
    itemAt: typeof order,
    fixed?: readonly DiskUse[],
  ): Promise<DiskUse[]> {
    const items = new Items(keys, itemAt);
    const bytes = bytesOf(items);
    const used = await onNewNodes((store) => store.load(items.json));
    const samples = used.map(({ records, pages, files }, i) => [
      {
        records: records / bytes,
        'pages in use': pages / bytes,
        files: files / bytes,
        ...(fixed?.[i] && { 'records ÷ a fixed layout': records / fixed[i].records }),
      },
    ]);
    run.record(title, builds, samples);
    return used;
  }

  /** Every order is replaced once, so that each record has two images. */
  async function measureStream(): Promise<void> {
    const items = new Items(keys, order);
    const changes = items.json.map((item) => items.changed(item));
    const used = await onNewNodes(async (store) => {
      await store.load(items.json);
      await store.cluster.alter('UpdateTable', 'items', BOTH_IMAGES);
      await store.load(changes);
    });
    const samples = used.map(({ records, pages }, i) => [
      {
        'records, bytes a change': (records - (orders[i]?.records ?? 0)) / keys,
        'pages, bytes a change': (pages - (orders[i]?.pages ?? 0)) / keys,
      },
    ]);
    run.record('a stream of orders with both images', builds, samples);
  }
}

/** The SDK for Go sends the members of every map in random order. */
function shuffled(item: Item): Item {
  const within = (value: Value): Value => {
    if ('M' in value) return { M: shuffled(value.M) };
    return 'L' in value ? { L: value.L.map(within) } : value;
  };
  return Object.fromEntries(
    draws.shuffled(Object.entries(item)).map(([name, value]) => [name, within(value)]),
  );
}

function withOptional(number: number, present: readonly string[]): Item {
  const attributes = OPTIONAL.flatMap((name, i) =>
    present.includes(name) ? [[name, i % 2 ? { S: draws.word() } : { N: draws.price(100) }]] : [],
  );
  return { ...itemOf('flat', number), ...Object.fromEntries(attributes) };
}

function bytesOf({ json }: Items): number {
  return json.reduce((bytes, text) => {
    const item = parseAttributeMap(JSON.parse(text));
    if (!item.ok) throw new Error(`${text} is not valid`);
    return bytes + sizeOfItem(item.value);
  }, 0);
}
