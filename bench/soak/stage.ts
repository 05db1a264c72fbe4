import type { Options } from '../harness/options.ts';
import type { Run } from '../harness/run.ts';
import { row } from '../harness/tables.ts';
import type { Judges, Verdicts } from '../harness/verdicts.ts';
import { Cluster, type Shape } from '../systems/cluster.ts';
import { definitionOf } from '../systems/definitions.ts';
import { Histogram } from './load/histogram.ts';
import type { Keys, Load, Pace, Second, Work } from './load/load.ts';
import { LoadProcess, type LoadRun } from './load/load-process.ts';
import { between, countOf, type Summary } from './load/summary.ts';
import type { PLAIN_STAGE } from './options.ts';

const FILL_CONNECTIONS = 32;
/** The first seconds of a measurement of the capacity, which are left out. */
const WARM_UP_SECONDS = 2;
const CAPACITY_SECONDS = 5;
export const PHASE_COLUMN = 36;

export type StageOptions = Options<typeof PLAIN_STAGE> & { readonly protected?: boolean };

/** How the nodes of a stage differ from the usual ones. */
export interface Setup extends Pick<Shape, 'processes'> {
  readonly flags?: readonly string[];
  /** The built source tree that they begin with. */
  readonly tree?: string;
}

/** Makes the `play` of a scenario from a function that needs a stage. */
export function onStage<Values extends StageOptions>(
  play: (stage: Stage<Values>) => Promise<void>,
  setupOf: (run: Run<Values>) => Setup = () => ({}),
): (run: Run<Values>) => Promise<void> {
  return async (run) => {
    const stage = new Stage(run, setupOf(run));
    await stage.cluster.launch(run.options.protected);
    await stage.cluster.alter('CreateTable', stage.table, definitionOf(stage.table));
    await play(stage);
    run.checks.equal('reads of the loads with a wrong or missing value', stage.wrongValues, 0);
  };
}

/** The parts that most scenarios use: three nodes with a table, a load generator, and the verdicts. */
export class Stage<Values extends StageOptions = StageOptions> implements Judges {
  readonly table = 'soak';
  readonly options: Values;
  readonly directory: string;
  readonly checks: Verdicts;
  readonly targets: Verdicts;
  readonly cluster: Cluster;
  readonly #loaders: LoadProcess[] = [];
  readonly loader = this.newLoader('load generator');

  constructor(
    { options, directory, checks, targets }: Run<Values>,
    { flags, tree = options.tree, ...shape }: Setup,
  ) {
    this.options = options;
    this.directory = directory;
    this.checks = checks;
    this.targets = targets;
    const sharePercent = options['node-share'];
    const build = { name: 'Flotilla', tree, firstPort: options.port, nodeOptions: [] };
    this.cluster = new Cluster(build, directory, 3, flags, {
      ...shape,
      sharePercent,
      isVerbose: true,
    });
  }

  newLoader(name: string): LoadProcess {
    const loader = new LoadProcess(name);
    this.#loaders.push(loader);
    return loader;
  }

  get wrongValues(): number {
    return this.#loaders.reduce((sum, { wrongValues }) => sum + wrongValues, 0);
  }

  load(
    work: Work,
    keys: Keys,
    pace: Pace,
    connections = this.options.connections,
    ports: readonly number[] = this.cluster.ports,
  ): Load {
    const { credentials, ca } = this.cluster.access;
    const protection = ca && credentials ? { credentials, ca } : undefined;
    const valueBytes = this.options.size;
    return { table: this.table, ports, protection, connections, valueBytes, work, keys, pace };
  }

  /**
   * Writes the keys from `first` to `first + count - 1`, and repeats each write until it is acknowledged. Rounds `count` up to whole
   * batches.
   */
  async fill(
    first: number,
    count: number,
    ports = this.cluster.ports,
    by = this.loader,
    table = this.table,
  ) {
    const whole = Math.ceil(count / 25) * 25;
    const keys = { order: 'once', first, count: whole } as const;
    const load = { ...this.load('batch', keys, { kind: 'full' }, FILL_CONNECTIONS, ports), table };
    const began = performance.now();
    let batches = 0;
    const run = await by.run(load, ({ successes }) => {
      batches += successes;
      progress(`fill: ${batches * 25} of ${whole} items`);
    });
    await run.ended;
    const seconds = (performance.now() - began) / 1000;
    console.log(`${whole} items written in ${seconds.toFixed(1)} s`);
    return whole;
  }

  /** Starts a load, and returns it after this many seconds. The load continues. */
  async play(name: string, load: Load, seconds: number): Promise<LoadRun> {
    const run = await this.loader.run(load, (second) => progressOf(name, second));
    await secondsOf(run, seconds);
    return run;
  }

  /** Measures how many requests a second the cluster serves when all connections send as fast as they can. */
  async capacityOf(load: Load): Promise<number> {
    const run = await this.play('capacity', load, WARM_UP_SECONDS);
    const seconds = Math.min(CAPACITY_SECONDS, this.options.seconds);
    const { perSecond } = await measure(run, WARM_UP_SECONDS, seconds);
    console.log(`capacity of ${load.connections} connections: ${perSecond.toFixed(0)} requests/s`);
    return perSecond;
  }
}

/** Resolves when the load has run for this many seconds in all. */
export async function secondsOf(run: LoadRun, count: number): Promise<void> {
  while (run.seconds.length < count) await new Promise((resolve) => setTimeout(resolve, 20));
}

/** Ends a load after the given seconds, and returns their summary. */
export async function measure(run: LoadRun, from: number, seconds: number): Promise<Summary> {
  await secondsOf(run, from + seconds);
  await run.stop();
  return between(run, from, from + seconds);
}

/** Prints one line to stderr. */
export function progress(text: string): void {
  process.stderr.write(`${text}\n`);
}

export function progressOf(name: string, second: Second): void {
  const histogram = new Histogram(second.counts);
  const [p50, p99] = [histogram.percentileMs(0.5), histogram.percentileMs(0.99)];
  const failures = failuresText(second.failures);
  progress(
    `${name} ${(second.atMs / 1000).toFixed(0)} s: ${second.successes} requests, p50 ${p50.toFixed(1)} ms, ` +
      `p99 ${p99.toFixed(1)} ms, longest gap ${second.gapMs.toFixed(0)} ms, ` +
      `of one client ${second.connectionGapMs.toFixed(0)} ms${failures}`,
  );
}

function failuresText(failures: Readonly<Record<string, number>>): string {
  const parts = Object.entries(failures).map(([why, count]) => `, ${count} × ${why}`);
  return parts.join('');
}

export function printPhaseHeader(): void {
  console.log();
  const latency = ['p50 ms', 'p99 ms', 'gap ms', 'of one ms'];
  row(['phase'], ['seconds', 'requests/s', ...latency, 'failures'], PHASE_COLUMN);
}

/** The column "gap" has the longest time without a success on any connection, and "of one" the longest on a single one. */
export function printPhase(name: string, summary: Summary): void {
  const { seconds, perSecond, p50, p99, gapMs, connectionGapMs, failures, unsent } = summary;
  const failed = countOf(failures);
  const numbers = [seconds.toFixed(1), perSecond.toFixed(0), p50.toFixed(2), p99.toFixed(2)];
  row([name], [...numbers, gapMs.toFixed(0), connectionGapMs.toFixed(0), failed], PHASE_COLUMN);
  for (const [why, count] of Object.entries(failures)) row([`  ${why}`], [count], PHASE_COLUMN);
  if (unsent > 0) row(['  not sent: no connection was free'], [unsent], PHASE_COLUMN);
}
