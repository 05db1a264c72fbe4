import { mkdirSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { LAST_RELEASED, RELEASED, releasedTree } from '../../test/support/released.ts';
import { Orders } from '../bulk/large/orders.ts';
import { Operator } from '../bulk/operator.ts';
import { EXPORTS, transfersOf } from '../bulk/transfers.ts';
import { costSinceStart } from '../growth/cost.ts';
import { someOf } from '../harness/options.ts';
import { quiet, sleep } from '../harness/proc.ts';
import { median } from '../harness/ratios.ts';
import { inRounds } from '../harness/rounds.ts';
import { type Build, PUBLISH, SERVERS } from '../harness/run.ts';
import type { RunOf, Scenario } from '../harness/scenario.ts';
import { Cluster, poll } from '../systems/cluster.ts';
import { addedBytes } from './simulated-bytes.ts';

const TableName = 'orders';
const BUSY_NODES = 6;
const BATCH = 25;
const QUIET_RATE = 10;
const BUSIEST_MAX = { processor: 1.5, bytes: 3 };
const EXPORT_SHARE_MAX = 1 / 3;
const QUIET_GROWTH_MAX = 1.1;

const DEFAULTS = {
  only: someOf(['busy', 'bytes', 'quiet']),
  /** The orders that are written in a second, and the number of their keys. */
  rate: 2_000,
  items: 100_000,
  /** The duration of a load with recovery. The first merge follows eight rounds. */
  seconds: 90,
  simulated: 48,
  rounds: 9,
  ...PUBLISH,
  ...SERVERS,
};

type ArchiveRun = RunOf<typeof DEFAULTS>;

export const archive: Scenario<typeof DEFAULTS> = {
  about:
    'How evenly nodes share point-in-time recovery and an export: the processor time of six real nodes, and the bytes of many simulated ones. It also compares the archive of three quiet nodes with that of the last release.',
  defaults: DEFAULTS,
  tiny: ['--rate 200 --items 500 --seconds 3 --simulated 4 --rounds 1'],
  async play(run) {
    if (run.options.only.includes('busy')) await playBusy(run);
    if (run.options.only.includes('bytes')) {
      const added = await addedBytes(run.options.simulated);
      judgeSpread(
        run,
        'MB that recovery adds',
        added.map((bytes) => bytes / 1e6),
        BUSIEST_MAX.bytes,
      );
    }
    if (run.options.only.includes('quiet')) await playQuiet(run);
  },
};

function judgeSpread(run: ArchiveRun, what: string, added: readonly number[], bound: number): void {
  const [most, middle] = [Math.max(...added), median(added)];
  const sample = { 'busiest node': most, 'median node': middle, 'idlest node': Math.min(...added) };
  run.record(what, [{ name: 'Flotilla' }], [[sample]]);
  run.targets.atMost(`${what}, busiest ÷ median node`, most / middle, bound, '×', 2);
}

/** A cluster with an empty table, a store and a bucket. */
async function started(run: ArchiveRun, build: Build, nodes: number) {
  const [store = '', bucket = ''] = ['store', 'bucket'].map((name) =>
    join(run.directory, `${name}-${build.firstPort}`),
  );
  for (const directory of [store, bucket]) mkdirSync(directory);
  const flags = ['--backup-store', store, '--buckets', `${EXPORTS}=${bucket}`];
  const cluster = await new Cluster(build, run.directory, nodes, flags).start();
  const operator = new Operator(cluster, 0);
  await operator.createTable(TableName);
  return { name: build.name, cluster, store, ...transfersOf(cluster, operator, TableName, 0) };
}

/** Calls `write` at a steady rate, without waiting for the earlier calls. */
async function paced(count: number, perSecond: number, write: (i: number) => Promise<unknown>) {
  const began = performance.now();
  const writes: Promise<unknown>[] = [];
  for (let i = 0; i < count; i++) {
    writes.push(write(i));
    await sleep(Math.max(0, began + (1000 * (i + 1)) / perSecond - performance.now()));
  }
  await Promise.all(writes);
}

async function msOfEachNode({ name, pids }: Cluster, work: () => Promise<unknown>) {
  const spent = () => pids.map((pid) => costSinceStart({ name, pids: [pid] }).cpuMs);
  const before = spent();
  await work();
  return spent().map((ms, i) => ms - (before[i] ?? 0));
}

async function playBusy(run: ArchiveRun): Promise<void> {
  const { rate, items, seconds } = run.options;
  const subject = await started(run, run.build(), BUSY_NODES);
  const { cluster } = subject;
  const orders = new Orders(items);
  let next = 0;
  /** The microseconds of each node for an order. */
  const load = async (duration: number) => {
    const batches = Math.ceil((duration * rate) / BATCH);
    const batch = () => Array.from({ length: BATCH }, () => orders.at(next++ % items).json);
    const spent = await msOfEachNode(cluster, () =>
      paced(batches, rate / BATCH, () => cluster.client.writeBatch(TableName, batch())),
    );
    return spent.map((ms) => (1000 * ms) / batches / BATCH);
  };
  await cluster.client.fill(TableName, items, 4, (i) => orders.at(i).json);
  await load(seconds / 6);
  const before = await load(seconds / 4);
  await subject.archive();
  // This also puts a round's worth of changes ahead of the measurement, as many as it leaves behind.
  await load(seconds / 9);
  const during = await load(seconds);
  await cluster.drain();
  await quiet(cluster.pids);
  const exported = await msOfEachNode(cluster, () => subject.export());
  const after = await load(seconds / 4);
  const added = during.map((us, i) => us - ((before[i] ?? 0) + (after[i] ?? 0)) / 2);
  for (const [what, all] of Object.entries({ before, during, after, exported }))
    console.log(`${what}: ${all.map((one) => one.toFixed(1)).join(', ')}`);
  judgeSpread(run, 'µs that recovery adds to an order', added, BUSIEST_MAX.processor);
  const share = Math.max(...exported) / exported.reduce((a, b) => a + b);
  run.targets.atMost("the largest node's share of an export", share, EXPORT_SHARE_MAX, '', 2);
  await cluster.remove();
}

async function playQuiet(run: ArchiveRun): Promise<void> {
  const released = RELEASED[LAST_RELEASED];
  const builds = [run.build(), { ...run.build(released), tree: releasedTree(released) }];
  const subjects = await Promise.all(builds.map((build) => started(run, build, 3)));
  const orders = new Orders(QUIET_RATE * run.options.seconds);
  const sizes = await Promise.all(
    subjects.map(async ({ cluster, store, archive: recover }) => {
      await recover();
      await paced(orders.count, QUIET_RATE, (i) =>
        cluster.client.writeBatch(TableName, [orders.at(i).json]),
      );
      await cluster.drain();
      const files = readdirSync(join(store, 'archives'), { recursive: true })
        .map((name) => statSync(join(store, 'archives', `${name}`)))
        .filter((file) => file.isFile());
      return [{ files: files.length, KB: files.reduce((sum, { size }) => sum + size, 0) / 1000 }];
    }),
  );
  run.record('a quiet archive', subjects, sizes);
  let restores = 0;
  const times = await inRounds(subjects, run.options.rounds, async ({ cluster: { client } }) => {
    const [TargetTableName, began] = [`restored-${restores++}`, performance.now()];
    const source = { SourceTableName: TableName, UseLatestRestorableTime: true };
    await client.ask('RestoreTableToPointInTime', { ...source, TargetTableName });
    const describe = () => client.send('DescribeTable', `{"TableName":"${TargetTableName}"}`);
    await poll('the table is restored', async () => !(await describe()).includes('CREATING'), 5);
    const ms = performance.now() - began;
    // The latest time is a whole second, and may lack the writes of the last one.
    const count = await client.count({ TableName: TargetTableName, Select: 'COUNT' });
    run.checks.atLeast(`items of ${TargetTableName}`, count, orders.count - QUIET_RATE);
    return { ms };
  });
  run.record('its restore', subjects, times);
  const figures = {
    files: sizes.map(([size]) => size?.files),
    bytes: sizes.map(([size]) => size?.KB),
    'time of a restore': times.map((all) => median(all.map(({ ms }) => ms))),
  };
  for (const [what, [own = 0, other = 0]] of Object.entries(figures))
    run.targets.atMost(
      `a quiet archive: ${what} ÷ ${released}`,
      own / other,
      QUIET_GROWTH_MAX,
      '×',
      2,
    );
  for (const { cluster } of subjects) await cluster.remove();
}
