/**
 * `npx tsx bench/growth.ts [--only items,deleted,tables,shards,age] [--rounds 5] [--data DIR] [--port N]` measures how costs grow with
 * what a cluster holds or has held. For each dimension, three clusters of 1, 10 and 100 times a size run side by side and get the same
 * requests in turn. Costs are the processor time and the bytes written of all three nodes, which depend little on what else the machine
 * does. The exit code is 1 if an operation or idling grows by more than FLAT. It needs Linux.
 */
import { cpus, tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { Cluster, type Cost } from './growth/cluster.ts';
import {
  createTable,
  each,
  ITEMS,
  keyIn,
  keyOf,
  put,
  remove,
  TABLE,
  write,
} from './growth/data.ts';
import { DIMENSIONS, type Dimension } from './growth/dimensions.ts';
import { OPERATIONS } from './growth/operations.ts';
import { quiet, sleep } from './harness/proc.ts';
import { giveUp, run } from './harness/processes.ts';
import { median } from './harness/ratios.ts';
import { makeDirectory } from './harness/settings.ts';
import { row } from './harness/tables.ts';

const TREE = join(import.meta.dirname, '..');
const TIMES = [1, 10, 100];
const FLAT = 1.5;
const COLUMN = 36;
/** A prime, by which requests step through the items. */
const STRIDE = 7_919;
/** Every group flushes within FLUSH_MS after so many deletions. As many items all over the table have changed by then. */
const FLUSH_KEYS = 600;
const FLUSH_MS = 7_500;
/** The longest period of regular work is that of the balance between groups. */
const IDLE_MS = 10_000;

const { values } = parseArgs({
  options: {
    only: { type: 'string', default: DIMENSIONS.map(({ name }) => name).join() },
    rounds: { type: 'string', default: '5' },
    data: { type: 'string', default: tmpdir() },
    port: { type: 'string', default: '9700' },
  },
});
const [rounds, port] = [Number(values.rounds), Number(values.port)];
if (![rounds, port].every((one) => Number.isSafeInteger(one) && one > 0))
  giveUp('--rounds and --port are whole numbers');
const chosen = values.only
  .split(',')
  .map((only) => DIMENSIONS.find(({ name }) => name === only) ?? giveUp(`no dimension ${only}`));

interface Subject {
  readonly cluster: Cluster;
  readonly size: number;
  /** For each line of the table, a figure of each round. */
  readonly figures: Map<string, number[]>;
}

function note({ figures }: Subject, name: string, cost: Cost, count = 1, writes = false): void {
  const add = (line: string, figure: number) =>
    figures.set(line, [...(figures.get(line) ?? []), figure / count]);
  add(`${name}: ms`, cost.cpuMs);
  if (writes) add(`${name}: KiB`, cost.bytes / 1024);
}

async function grow({ cluster, size }: Subject, dimension: Dimension): Promise<void> {
  await cluster.start();
  await createTable(cluster, TABLE);
  await cluster.rest();
  await write(cluster, ITEMS, (i) => put(keyOf(i)));
  await dimension.grow(cluster, size);
  await cluster.rest();
}

async function measureOperations(
  subjects: readonly Subject[],
  { items }: Dimension,
): Promise<void> {
  // Round 0 only warms up.
  for (let round = 0; round <= rounds; round++) {
    for (const { name, count, writes, goesOn, run: once } of OPERATIONS) {
      for (const turn of subjects.keys()) {
        const subject = subjects[(turn + round) % subjects.length] as Subject;
        const { cluster, size } = subject;
        const cost = await cluster.costOf(async () => {
          await each(count, 1, (i) => {
            const number = round * count + i;
            return once(cluster, number, (number * STRIDE) % (items?.(size) ?? ITEMS));
          });
          if (goesOn) await cluster.rest();
        });
        if (round > 0) note(subject, name, cost, count, writes);
      }
    }
  }
}

async function measureBackground(subject: Subject, { items }: Dimension): Promise<void> {
  const { cluster } = subject;
  const spread = items?.(subject.size) ?? ITEMS;
  const flush = async () => {
    await write(cluster, FLUSH_KEYS, (i) => put(keyOf((i * STRIDE) % spread)));
    await write(cluster, FLUSH_KEYS, (i) => put(keyIn(`f${i}`, 0)));
    await write(cluster, FLUSH_KEYS, (i) => remove(keyIn(`f${i}`, 0)));
    return cluster.costOf(() => sleep(FLUSH_MS));
  };
  // The first one also writes what came before.
  await flush();
  note(subject, 'flush', await flush(), 1, true);
  note(subject, 'idle second', await cluster.costOf(() => sleep(IDLE_MS)), IDLE_MS / 1000);
}

async function measureRestart(subject: Subject): Promise<void> {
  const { cluster } = subject;
  await cluster.stop();
  await cluster.start();
  await cluster.ask('GetItem', { TableName: TABLE, Key: keyOf(0), ConsistentRead: true });
  note(subject, 'restart', cluster.cost);
}

/** Prints the table of a dimension, and returns its lines that are not flat. */
function report({ name }: Dimension, subjects: readonly Subject[]): string[] {
  console.log();
  row([name], [...subjects.map(({ size }) => size), 'x'], COLUMN);
  const bent: string[] = [];
  for (const [line, smallest] of subjects[0]?.figures ?? []) {
    const all = subjects.map(({ figures }) => figures.get(line) ?? []);
    const ratio = median(smallest.map((figure, round) => (all.at(-1)?.[round] ?? 0) / figure));
    row(
      [`  ${line}`],
      [...all.map(median), ratio].map((figure) => figure.toFixed(2)),
      COLUMN,
    );
    if (ratio > FLAT) bent.push(`${line} grows with ${name}, x ${ratio.toFixed(2)}`);
  }
  return bent;
}

await run('npm', ['run', '--silent', 'build'], {}, TREE);
console.log(`${cpus().length} cores (${cpus()[0]?.model}), Node ${process.version}`);
const directory = makeDirectory(values.data);
const bent: string[] = [];
for (const dimension of chosen) {
  const subjects = TIMES.map(
    (times, i): Subject => ({
      cluster: new Cluster(TREE, directory, port + 10 * i),
      size: times * dimension.size,
      figures: new Map(),
    }),
  );
  await Promise.all(subjects.map((subject) => grow(subject, dimension)));
  if (!dimension.isInMemory) {
    await Promise.all(subjects.map(measureRestart));
    for (const { cluster } of subjects) await quiet(cluster.pids);
  }
  await measureOperations(subjects, dimension);
  await Promise.all(subjects.map((subject) => measureBackground(subject, dimension)));
  if (dimension.isInMemory) await Promise.all(subjects.map(measureRestart));
  bent.push(...report(dimension, subjects));
  await Promise.all(subjects.map(({ cluster }) => cluster.remove()));
}
console.log(`\n${bent.join('\n') || `every line is flat within ${FLAT}`}`);
// docs/benchmarks.md explains how restarts and flushes grow.
process.exit(bent.some((line) => !/^(restart|flush):/.test(line)) ? 1 : 0);
