/** One round of `background`: new nodes, their clients, and the jobs one after the other. */
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Sample } from '../../harness/comparison.ts';
import { enter, processorGroup } from '../../harness/control-group.ts';
import { familySeconds, mainSeconds, processorSeconds, quiet, sleep } from '../../harness/proc.ts';
import { giveUp, launch, stop } from '../../harness/processes.ts';
import type { Build } from '../../harness/run.ts';
import { figure } from '../../harness/tables.ts';
import { Cluster, poll, untilBalanced } from '../../systems/cluster.ts';
import type { Orders } from '../large/orders.ts';
import { BUCKET, Operator } from '../operator.ts';
import { EXPORTS } from '../transfers.ts';
import { Clients, type Pace, type Seen, summaryOf } from './clients.ts';
import { FOLLOWS, JOBS, type Job, jobsOf, TABLE } from './jobs.ts';

export const UNITS = {
  ratio: 'p99 ÷ calm',
  seconds: 'seconds',
  processor: 'processor seconds',
  failures: 'failed calls',
};
export type Row = Job | 'calm' | 'floor';

const FLOOR_PROCESSES = 2;
const WARM_UP_CLIENTS = 16;
/** The nodes are at rest when they use at most this many cores more than for the calm load, for this long. */
const REST = { cores: 0.1, ms: 500, tries: 20 };

export interface Setup {
  readonly nodes: number;
  readonly orders: Orders;
  /** The folder with the orders as objects. */
  readonly bucket: string;
  readonly jobs: readonly Job[];
  readonly pace: Pace;
  /** Whether a job is repeated until it has been watched as long as the calm load. */
  readonly repeats: boolean;
  /** The percentage of a core that each node gets, or 0 for no limit. */
  readonly quota: number;
  /** The length of the calm phase and of the floor, the longest warm-up, the interval of the schedule, and the time that a job may take. */
  readonly seconds: Readonly<Record<'phase' | 'warmUp' | 'every' | 'limit', number>>;
}

/** Processor time of the nodes, in seconds or in cores. */
type Use = Readonly<Record<'all' | 'main', number>>;

export async function playRound(
  build: Build,
  parent: string,
  setup: Setup,
): Promise<Map<Row, Sample>> {
  const { orders, seconds } = setup;
  const directory = mkdtempSync(join(parent, 'round-'));
  const cluster = await startWithOrders(build, directory, setup);
  const clients = new Clients(cluster, TABLE, orders, setup.pace);
  const phase = () => clients.during(() => sleep(1000 * seconds.phase));
  const samples = new Map<Row, Sample>();
  const note = (row: Row, runs: readonly Seen[], more: Sample) => {
    const seen = summaryOf(runs);
    const sample = {
      'p50 ms': seen.p50,
      'p99 ms': seen.p99,
      ...(row !== 'calm' && { [UNITS.ratio]: seen.p99 / summaryOf([calm]).p99 }),
      puts: seen.puts,
      ...more,
      ...('clients' in setup.pace && { 'calls a second': seen.perSecond }),
    };
    samples.set(row, { ...sample, [UNITS.failures]: seen.failures.length });
    const figures = Object.entries(sample).map(([unit, value]) => `${unit} ${figure(value)}`);
    const failures = [...new Set(seen.failures)].map((kind) => `calls failed with ${kind}`);
    console.log(`${build.name}, ${row}: ${[...figures, ...failures].join(', ')}`);
  };

  await sleep(2 * REST.ms);
  const calmUse = meter(cluster);
  const calm = await phase();
  const cores = calmUse.cores();
  note('calm', [calm], { cores: cores.all, 'cores of main threads': cores.main });
  const floor = await besideIdleWork(cluster, setup.quota, phase);
  note('floor', [floor.seen], { 'cores that the work got': floor.cores });

  const work = jobsOf(cluster, orders.count, seconds.every);
  const isNeeded = (job: Job) => setup.jobs.some((one) => one === job || FOLLOWS[one] === job);
  for (const job of JOBS.filter(isNeeded)) {
    const late = () => giveUp(`${build.name}: ${job} has not ended within ${seconds.limit} s`);
    const timer = setTimeout(late, 1000 * seconds.limit);
    const { run, undo, end } = work[job];
    const use = meter(cluster);
    const first = await clients.during(() => run(0));
    await rest(cluster, cores);
    const { all, main } = use.beyond(cores);
    clearTimeout(timer);
    // Only the latencies of further runs count, since these find the code compiled.
    const runs = [first];
    while (setup.repeats && setup.jobs.includes(job) && summaryOf(runs).seconds < seconds.phase) {
      await undo?.();
      await rest(cluster, cores);
      runs.push(await clients.during(() => run(runs.length)));
    }
    // An archive that no export follows must not run beside the other jobs.
    const last = job === 'archive' && !isNeeded('export') ? undo : end;
    await last?.();
    if (last || runs.length > 1) await rest(cluster, cores);
    // Saturating clients get less time beside a job, so that their share is unknown.
    const costs = 'perSecond' in setup.pace && { [UNITS.processor]: all, 'on main threads': main };
    note(job, runs, { [UNITS.seconds]: first.seconds, ...costs });
  }
  await clients.stop();
  if (clients.missing > 0) giveUp(`${build.name}: ${clients.missing} reads have found no order`);
  await cluster.kill(...cluster.nodes);
  rmSync(directory, { recursive: true });
  return samples;
}

async function startWithOrders(build: Build, directory: string, setup: Setup): Promise<Cluster> {
  const [store, exported] = [join(directory, 'store'), join(directory, EXPORTS)];
  for (const folder of [store, exported]) mkdirSync(folder);
  const buckets = `${BUCKET}=${setup.bucket},${EXPORTS}=${exported}`;
  const flags = ['--backup-store', store, '--buckets', buckets];
  const shape = { quotaPercent: setup.quota };
  const cluster = await new Cluster(build, directory, setup.nodes, flags, shape).start();
  await untilBalanced(cluster);
  await new Operator(cluster, setup.orders.count).importTable(TABLE);
  const clients = new Clients(cluster, TABLE, setup.orders, { clients: WARM_UP_CLIENTS });
  await sleep(1000 * setup.seconds.warmUp);
  await clients.stop();
  await quiet(cluster.pids);
  return cluster;
}

/** Begins to count the processor time of the nodes. */
function meter({ pids }: Cluster) {
  const read = () => ({ all: familySeconds(pids), main: mainSeconds(pids), at: performance.now() });
  const before = read();
  const since = () => {
    const { all, main, at } = read();
    return { all: all - before.all, main: main - before.main, seconds: (at - before.at) / 1000 };
  };
  return {
    cores(): Use {
      const { all, main, seconds } = since();
      return { all: all / seconds, main: main / seconds };
    },
    beyond(cores: Use): Use {
      const used = since();
      const of = (part: keyof Use) => Math.max(0, used[part] - cores[part] * used.seconds);
      return { all: of('all'), main: of('main') };
    },
  };
}

/** Waits for what a job has left, such as flushes and the old copies of shards. */
async function rest(cluster: Cluster, calm: Use): Promise<void> {
  for (let tries = 0; tries < REST.tries; tries++) {
    const use = meter(cluster);
    await sleep(REST.ms);
    if (use.cores().all < calm.all + REST.cores) break;
  }
  await poll('no records are left to delete', async () =>
    (await cluster.status('limit=0')).nodes.every(({ recordsToDelete }) => !recordsToDelete),
  );
}

/** Under a quota, the work shares that of the nodes, as their own threads would. */
async function besideIdleWork(cluster: Cluster, quota: number, phase: () => Promise<Seen>) {
  const program = [
    process.execPath,
    ...process.execArgv,
    join(import.meta.dirname, 'idle-work.ts'),
  ];
  const children = Array.from({ length: FLOOR_PROCESSES }, () =>
    launch('the idle work', 'chrt', ['--idle', '0', ...program]),
  );
  await Promise.all(children.map(({ stdout }) => stdout && once(stdout, 'data')));
  const pids = children.map(({ pid }) => pid ?? 0);
  for (const [i, pid] of quota ? pids.entries() : [])
    enter(processorGroup(`${cluster.nodes[i % cluster.nodes.length]?.name}`, quota / 100), pid);
  const before = processorSeconds(pids);
  const seen = await phase();
  const cores = (processorSeconds(pids) - before) / seen.seconds;
  await Promise.all(children.map((child) => stop(child, 'SIGKILL')));
  return { seen, cores };
}
