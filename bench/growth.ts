import { type Cost, costOf, costSinceStart } from './growth/cost.ts';
import { createTable, ITEMS, keyIn, keyOf, put, remove, TABLE, write } from './growth/data.ts';
import { DIMENSIONS, type Dimension } from './growth/dimensions.ts';
import { OPERATIONS } from './growth/operations.ts';
import type { Sample } from './harness/comparison.ts';
import { counts, someOf } from './harness/options.ts';
import { quiet, sleep } from './harness/proc.ts';
import { median } from './harness/ratios.ts';
import { inRounds } from './harness/rounds.ts';
import { PUBLISH, type Run, SERVERS } from './harness/run.ts';
import type { RunOf, Scenario } from './harness/scenario.ts';
import { each } from './load/loops.ts';
import { Cluster } from './systems/cluster.ts';

const FLAT = 1.5;
/** A hundred times the nodes would not fit on one machine. */
const NODES_EXPONENT = 0.6;
/** A prime, by which requests step through the items. */
const STRIDE = 7_919;
/** Every group flushes within FLUSH_MS after this many deletions. As many items all over the table have changed by then. */
const FLUSH_KEYS = 600;
const FLUSH_MS = 7_500;
/** The longest period of regular work is that of the balance between groups. */
const IDLE_MS = 10_000;

const DEFAULTS = {
  only: someOf(DIMENSIONS.map(({ name }) => name)),
  times: counts(100, 10, 1),
  rounds: 5,
  ...PUBLISH,
  ...SERVERS,
};

export const growth: Scenario<typeof DEFAULTS> = {
  about:
    '[How costs grow](#growth) with items, deleted items, tables, shards, groups, nodes and age. It compares 1, 10 and 100 times a size.',
  defaults: DEFAULTS,
  tiny: ['--only deleted --times 2,1 --rounds 1'],
  play,
};

async function play(run: RunOf<typeof DEFAULTS>): Promise<void> {
  const { only, rounds } = run.options;

  for (const dimension of DIMENSIONS.filter(({ name }) => only.includes(name))) {
    const subjects = run.options.times.map((times): Subject => {
      const { isOfNodes = false } = dimension;
      const size = Math.round(dimension.size * times ** (isOfNodes ? NODES_EXPONENT : 1));
      const nodes = isOfNodes ? size : undefined;
      const cluster = new Cluster(run.build(`size ${size}`), run.directory, nodes);
      return { cluster, size, sharers: nodes ?? 1, figures: new Map() };
    });
    await Promise.all(subjects.map((subject) => grow(subject, dimension)));
    if (!dimension.isInMemory) {
      await Promise.all(subjects.map(measureRestart));
      for (const { cluster } of subjects) await quiet(cluster.pids);
    }
    await measureOperations(subjects, dimension, rounds);
    await Promise.all(subjects.map((subject) => measureBackground(subject, dimension)));
    if (dimension.isInMemory) await Promise.all(subjects.map(measureRestart));
    report(run, dimension, subjects);
    await Promise.all(subjects.map(({ cluster }) => cluster.remove()));
  }
}

interface Subject {
  readonly cluster: Cluster;
  readonly size: number;
  /** The number by which the costs of all nodes are divided. */
  readonly sharers: number;
  /** The rounds of each operation. */
  readonly figures: Map<string, Sample[]>;
}

function note(
  { figures, sharers }: Subject,
  name: string,
  cost: Cost,
  times = 1,
  writes = false,
): void {
  const count = times * sharers;
  const sample = { ms: cost.cpuMs / count, ...(writes && { KiB: cost.bytes / 1024 / count }) };
  figures.set(name, [...(figures.get(name) ?? []), sample]);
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
  rounds: number,
): Promise<void> {
  // Round 0 only warms up.
  await inRounds(subjects, rounds + 1, async (subject, round) => {
    for (const { name, count, writes, goesOn, run: once } of OPERATIONS) {
      const { cluster, size } = subject;
      const cost = await costOf(cluster, async () => {
        await each(count, 1, (i) => {
          const number = round * count + i;
          return once(cluster, number, (number * STRIDE) % (items?.(size) ?? ITEMS));
        });
        if (goesOn) await cluster.rest();
      });
      if (round > 0) note(subject, name, cost, count, writes);
    }
  });
}

async function measureBackground(subject: Subject, { items }: Dimension): Promise<void> {
  const { cluster } = subject;
  const spread = items?.(subject.size) ?? ITEMS;
  const flush = async () => {
    await write(cluster, FLUSH_KEYS, (i) => put(keyOf((i * STRIDE) % spread)));
    await write(cluster, FLUSH_KEYS, (i) => put(keyIn(`f${i}`, 0)));
    await write(cluster, FLUSH_KEYS, (i) => remove(keyIn(`f${i}`, 0)));
    return costOf(cluster, () => sleep(FLUSH_MS));
  };
  // The first one also writes what came before.
  await flush();
  note(subject, 'flush', await flush(), 1, true);
  note(subject, 'idle second', await costOf(cluster, () => sleep(IDLE_MS)), IDLE_MS / 1000);
}

async function measureRestart(subject: Subject): Promise<void> {
  const { cluster } = subject;
  await cluster.stop();
  await cluster.start();
  await cluster.client.ask('GetItem', { TableName: TABLE, Key: keyOf(0), ConsistentRead: true });
  note(subject, 'restart', costSinceStart(cluster));
}

/** Records the figures of a dimension, and judges whether they are flat. README.md explains why restarts and flushes are not. */
function report(run: Run, { name }: Dimension, subjects: readonly Subject[]): void {
  const clusters = subjects.map(({ cluster }) => cluster);
  for (const operation of subjects[0]?.figures.keys() ?? []) {
    const samples = subjects.map(({ figures }) => figures.get(operation) ?? []);
    run.record(`${name}: ${operation}`, clusters, samples);
    if (operation === 'restart' || operation === 'flush') continue;
    for (const unit of Object.keys(samples[0]?.[0] ?? {})) {
      const medians = samples.map((all) => median(all.map((sample) => sample[unit] ?? 0)));
      const ratio = (medians[0] ?? 0) / (medians.at(-1) ?? 0);
      run.targets.atMost(`${name}: ${operation}, ${unit} grow by`, ratio, FLAT, '×', 2);
    }
  }
}
