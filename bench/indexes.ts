/**
 * `npx tsx bench/indexes.ts [--seconds 5] [--rounds 5] [--keys 10000] [--large 1000000] [--data DIR] [--port N]` measures what global
 * indexes cost the writes of a table, on three nodes. Every write gives new values to the attributes that are indexed. Each round loads
 * the tables in turn, so that the ratios of its figures hold although the speed of a machine changes. It needs wrk.
 */
import { cpus, tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { type Measured, withCost } from './load/cost.ts';
import { rate } from './load/figures.ts';
import { quiet } from './proc.ts';
import { giveUp, requireTools, run } from './processes.ts';
import { MEASURES, median, medianRatio } from './ratios.ts';
import { makeDirectory } from './settings.ts';
import { DynamoDbSystem } from './systems/dynamodb-system.ts';
import { NODES, startFlotilla } from './systems/flotilla.ts';
import { row } from './tables.ts';

const TREE = join(import.meta.dirname, '..');
const CONNECTIONS = 66;
const VALUE_BYTES = 256;
const BATCH = 25;
const COLUMN = 48;

const { values } = parseArgs({
  options: {
    seconds: { type: 'string', default: '5' },
    rounds: { type: 'string', default: '5' },
    keys: { type: 'string', default: '10000' },
    large: { type: 'string', default: '1000000' },
    data: { type: 'string', default: tmpdir() },
    port: { type: 'string', default: '9600' },
  },
});
const numbers = [values.seconds, values.rounds, values.keys, values.large, values.port].map(Number);
if (!numbers.every((one) => Number.isSafeInteger(one) && one > 0)) {
  giveUp('--seconds, --rounds, --keys, --large and --port are whole numbers');
}
const [seconds, rounds, keys, large, port] = numbers as [number, number, number, number, number];

interface Subject {
  readonly name: string;
  /** The subject with which its rate is compared. */
  readonly beside: string;
  /** The number of items at the beginning. */
  readonly items: number;
  /** Whether the writes make new items. Otherwise they replace those that are there. */
  readonly adds?: boolean;
  readonly indexed: readonly string[];
  /** How many different values each indexed attribute has. */
  readonly values: number;
}

const SPREAD = 1_000_000_000;
const ONE = 'one index';
const NEW = 'new items, one index';
const SUBJECTS: readonly Subject[] = [
  { name: 'no index', beside: ONE, items: keys, indexed: [], values: SPREAD },
  { name: ONE, beside: ONE, items: keys, indexed: ['a'], values: SPREAD },
  { name: 'three indexes', beside: ONE, items: keys, indexed: ['a', 'b', 'c'], values: SPREAD },
  { name: `one index, ${large} items`, beside: ONE, items: large, indexed: ['a'], values: SPREAD },
  { name: NEW, beside: NEW, items: 1, adds: true, indexed: ['a'], values: SPREAD },
  { name: `${NEW} with one key`, beside: NEW, items: 1, adds: true, indexed: ['a'], values: 1 },
];

requireTools([{ command: 'wrk', install: 'wrk' }]);
await run('npm', ['run', '--silent', 'build'], {}, TREE);
console.log(`${cpus().length} cores (${cpus()[0]?.model}), Node ${process.version}`);
const settings = {
  table: 'bench',
  keys,
  valueBytes: VALUE_BYTES,
  directory: makeDirectory(values.data),
};
const { nodes } = await startFlotilla(settings, { name: 'flotilla', tree: TREE, firstPort: port });
const pids = nodes.map(({ pid }) => pid ?? 0);
const ports = NODES.map((i) => port + i);

const tables: DynamoDbSystem[] = [];
for (const [i, subject] of SUBJECTS.entries()) {
  const { name, items, indexed, values: indexValues } = subject;
  const own = { ...settings, table: `bench-${i}`, keys: items, indexValues };
  const table = new DynamoDbSystem(name, own, ports, nodes);
  await table.createTable(indexed);
  console.log(`${name}: writing ${items} items`);
  await table.fill(BATCH);
  await quiet(pids);
  const loaded = { ...own, keys: subject.adds ? SPREAD : items };
  tables.push(new DynamoDbSystem(name, loaded, ports, nodes));
}

const figures = new Map<string, Measured[]>(SUBJECTS.map(({ name }) => [name, []]));
for (let round = 0; round < rounds; round++) {
  for (const i of tables.keys()) {
    const table = tables[(i + round) % tables.length] as DynamoDbSystem;
    figures
      .get(table.name)
      ?.push(await withCost(pids, () => table.load('put', CONNECTIONS, seconds)));
  }
}

const { p50, p99, cpu } = MEASURES;
row(['writes'], ['a second', 'p50 ms', 'p99 ms', 'cpu µs/op', 'refused', 'x'], COLUMN);
for (const { name, beside } of SUBJECTS) {
  const all = figures.get(name) ?? [];
  const middle = (of: (one: Measured) => number) => median(all.map(of));
  const shown = [middle(rate).toFixed(0), ...[p50, p99, cpu].map((of) => middle(of).toFixed(1))];
  const ratio = medianRatio(all, figures.get(beside) ?? [], 'ops/s').toFixed(2);
  row([name], [...shown, middle(({ errors }) => errors), ratio], COLUMN);
}
process.exit();
