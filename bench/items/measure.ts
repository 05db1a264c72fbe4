/** `--shape`: the processor time of all servers for one item, and the disk that the items take. */
import { processorSeconds, quiet } from '../harness/proc.ts';
import { type Cost, costOf, Profiler } from '../harness/profile.ts';
import { median } from '../harness/ratios.ts';
import type { Revision } from '../harness/revision.ts';
import type { Settings } from '../harness/settings.ts';
import { row } from '../harness/tables.ts';
import type { Shape } from '../shapes.ts';
import { startFlotillaStore } from './flotilla-store.ts';
import { startMongoDbStore } from './mongodb-store.ts';
import { ROWS, type Row, type RowName, Table } from './rows.ts';

export interface ShapePlan {
  readonly shape: Shape;
  readonly rows: readonly RowName[];
  readonly clients: number;
  readonly seconds: number;
  readonly rounds: number;
  readonly isConsistent: boolean;
  readonly isProfiled: boolean;
  readonly hasMongoDb: boolean;
}

/** One line of the result. `rounds` has the figures of each store. */
interface Line {
  readonly title: string;
  readonly rounds: readonly (readonly number[])[];
}

const TITLE_COLUMN = 34;

/** The ratios compare the first of the `trees` with each other system. */
export async function measureShape(
  settings: Settings,
  plan: ShapePlan,
  trees: readonly Revision[],
  firstPort: () => number,
): Promise<void> {
  const profiler = plan.isProfiled ? new Profiler(settings) : undefined;
  const nodeOptions = profiler?.nodeOptions ?? [];
  const stores = await Promise.all([
    ...trees.map((tree) =>
      startFlotillaStore(
        settings,
        { ...tree, firstPort: firstPort(), nodeOptions },
        plan.isConsistent,
      ),
    ),
    ...(plan.hasMongoDb ? [startMongoDbStore(settings, firstPort(), plan.isConsistent)] : []),
  ]);
  const tables = stores.map((store) => new Table(store, plan.shape, settings.keys));
  const loads: number[][] = [];
  for (const table of tables) loads.push([await timeOf(table, 'load', () => load(table, plan))]);
  const lines: Line[] = [{ title: 'the load, once, µs', rounds: loads }];
  const costs: Cost[] = [];
  for (const [name, chosen] of Object.entries<Row>(ROWS)) {
    if (!plan.rows.includes(name as RowName)) continue;
    for (const table of tables) await repeat(table, chosen, plan, 2);
    const [table] = tables;
    if (profiler && table)
      costs.push(
        await costOf(name, table.store.pids, () => repeat(table, chosen, plan, plan.rounds)),
      );
    else lines.push(await alternate(tables, chosen, plan));
  }
  const disks = await Promise.all(stores.map((store) => store.close()));
  if (plan.rows.includes('disk')) {
    const engines = disks.map(({ engine }, i) => [engine / (tables[i]?.bytes ?? 0)]);
    lines.push({ title: 'disk of a node for each byte', rounds: engines });
    lines.push({
      title: 'its log, apart from that, MiB',
      rounds: disks.map(({ log }) => [log / 2 ** 20]),
    });
  }
  print(tables, lines);
  profiler?.print(costs, 'an item');
}

async function inParallel(clients: number, client: () => Promise<void>): Promise<void> {
  await Promise.all(Array.from({ length: clients }, client));
}

async function load(table: Table, { clients }: ShapePlan): Promise<number> {
  await inParallel(clients, async () => {
    while (table.count < table.loaded) await table.writeBatch(table.loaded - table.count);
  });
  return table.loaded;
}

/** Sends a row's requests for as long as so many rounds take, and returns the number of items. */
async function repeat(table: Table, chosen: Row, plan: ShapePlan, rounds = 1): Promise<number> {
  const end = performance.now() + 1000 * plan.seconds * (chosen.length ?? 1) * rounds;
  let items = 0;
  await inParallel(chosen.clients ?? plan.clients, async () => {
    while (performance.now() < end || items < rounds * (chosen.itemsMin ?? 0)) {
      const done = await chosen.run(table);
      items += done;
    }
  });
  await quiet(table.store.pids);
  return items;
}

/** Microseconds for an item, with the work that the servers have put off. */
async function timeOf(
  { store }: Table,
  title: string,
  work: () => Promise<number>,
): Promise<number> {
  const before = processorSeconds(store.pids);
  const items = await work();
  await quiet(store.pids);
  const each = (1e6 * (processorSeconds(store.pids) - before)) / items;
  console.log(`${title}, ${store.name}: ${items} items, ${each.toFixed(1)} µs each`);
  return each;
}

/** Each round begins with another store. */
async function alternate(tables: readonly Table[], chosen: Row, plan: ShapePlan): Promise<Line> {
  const rounds = tables.map((): number[] => []);
  for (let round = 0; round < plan.rounds; round++) {
    for (let turn = 0; turn < tables.length; turn++) {
      const at = (round + turn) % tables.length;
      const table = tables[at] as Table;
      rounds[at]?.push(await timeOf(table, chosen.title, () => repeat(table, chosen, plan)));
    }
  }
  return { title: `${chosen.title}, µs`, rounds };
}

function print(tables: readonly Table[], lines: readonly Line[]): void {
  const names = tables.map(({ store }) => store.name);
  const [{ shape, bytes, count }] = tables as [Table];
  console.log(`\n${shape}: ${Math.round(bytes / count)} bytes an item, as DynamoDB counts them\n`);
  row([''], [...names, ...names.slice(1).map((name) => `÷ ${name}`)], TITLE_COLUMN);
  for (const { title, rounds } of lines) {
    const [ours = [], ...others] = rounds;
    const ratios = others.map((theirs) => median(ours.map((value, i) => value / (theirs[i] ?? 0))));
    const figures = [...rounds.map(median), ...ratios];
    row(
      [title],
      figures.map((figure) => figure.toFixed(figure < 10 ? 2 : 1)),
      TITLE_COLUMN,
    );
  }
}
