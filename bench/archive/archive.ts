import { mkdirSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { type Head, numberOfName } from '../../src/cluster/backups/index.ts';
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
import { openLoop } from '../load/paced.ts';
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
  /** The orders that the busy cluster gets in a second, its rounds, and the seconds between them. */
  rate: 2_000,
  turns: 8,
  interval: 10,
  /** The duration of the quiet load. The first merge follows eight rounds. */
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
  tiny: ['--rate 200 --turns 1 --interval 3 --seconds 3 --simulated 4 --rounds 1'],
  async play(run) {
    if (run.options.only.includes('busy')) await playBusy(run);
    if (run.options.only.includes('bytes')) {
      const added = await addedBytes(run.options.simulated);
      judgeSpread(
        run,
        'MB that recovery adds to a round',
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
  // If noise exceeds what was added, there is no ratio.
  const ratio = middle > 0 ? most / middle : Number.POSITIVE_INFINITY;
  run.targets.atMost(`${what}, busiest ÷ median node`, ratio, bound, '×', 2);
}

/** A cluster with an empty table, a store and a bucket. */
async function started(run: ArchiveRun, build: Build, nodes: number, more: readonly string[] = []) {
  const [store = '', bucket = ''] = ['store', 'bucket'].map((name) =>
    join(run.directory, `${name}-${build.firstPort}`),
  );
  for (const directory of [store, bucket]) mkdirSync(directory);
  const flags = ['--backup-store', store, '--buckets', `${EXPORTS}=${bucket}`, ...more];
  const cluster = await new Cluster(build, run.directory, nodes, flags).start();
  const operator = new Operator(cluster, 0);
  await operator.createTable(TableName);
  return { name: build.name, cluster, store, ...transfersOf(cluster, operator, TableName, 0) };
}

/** Calls `write` at a steady rate, without waiting for the earlier calls. */
async function paced(count: number, perSecond: number, write: (i: number) => Promise<unknown>) {
  const writes: Promise<unknown>[] = [];
  const goesOn = () => writes.length < count;
  await openLoop(perSecond, goesOn, () => writes.push(write(writes.length)));
  await Promise.all(writes);
}

async function msOfEachNode({ name, pids }: Cluster, work: () => Promise<unknown>) {
  const spent = () => pids.map((pid) => costSinceStart({ name, pids: [pid] }).cpuMs);
  const before = spent();
  await work();
  return spent().map((ms, i) => ms - (before[i] ?? 0));
}

/** The time of the newest head in the store, which is when its round has surveyed the groups. */
function lastRoundIn(store: string): number {
  const [name = ''] = readdirSync(join(store, 'archives'));
  const folder = join(store, 'archives', name, 'heads');
  const heads = readdirSync(folder).filter((one) => numberOfName(one) !== undefined);
  const [, body = ''] = readFileSync(join(folder, heads.sort().at(-1) ?? ''), 'utf8').split('\n');
  return (JSON.parse(body) as Head).time;
}

/**
 * The processor time of writes varies by more than recovery adds to it. The load therefore pauses for each round, and only the rounds and their
 * merges are measured. That leaves out the journal, which costs all replicas the same, and would bring the ratio nearer to 1.
 */
async function playBusy(run: ArchiveRun): Promise<void> {
  const { rate, turns, interval } = run.options;
  const intervalMs = 1000 * interval;
  const flags = ['--archive-interval', `${interval}s`];
  const subject = await started(run, run.build(), BUSY_NODES, flags);
  const { cluster, store } = subject;
  const orders = new Orders(Math.ceil((turns * intervalMs * rate) / 1000));
  let written = 0;
  const batch = () => Array.from({ length: BATCH }, () => orders.at(written++).json);
  const nextRound = async () => {
    const last = lastRoundIn(store);
    await poll('a round ends', async () => lastRoundIn(store) > last, 20);
    await quiet(cluster.pids);
  };
  await subject.archive();
  await nextRound();
  const idle = await msOfEachNode(cluster, () => sleep(intervalMs / 10));
  let spent = idle.map(() => 0);
  for (let turn = 0; turn < turns; turn++) {
    const dueAt = lastRoundIn(store) + intervalMs;
    const batches = ((dueAt - intervalMs / 5 - Date.now()) * rate) / 1000 / BATCH;
    await paced(Math.floor(batches), rate / BATCH, () =>
      cluster.client.writeBatch(TableName, batch()),
    );
    await sleep(dueAt - intervalMs / 50 - Date.now());
    const began = Date.now();
    const all = await msOfEachNode(cluster, nextRound);
    const own = all.map(
      (ms, i) => ms - ((idle[i] ?? 0) * (Date.now() - began)) / (intervalMs / 10),
    );
    const late = began > dueAt ? ', of which the beginning was missed' : '';
    console.log(`ms of each node for a round${late}: ${own.map((ms) => ms.toFixed(0)).join(', ')}`);
    spent = spent.map((ms, i) => ms + (own[i] ?? 0));
  }
  const added = spent.map((ms) => (1000 * ms) / written);
  judgeSpread(run, 'µs of rounds and merges for an order', added, BUSIEST_MAX.processor);
  const exported = await msOfEachNode(cluster, () => subject.export());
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
