import { spawnSync } from 'node:child_process';
import { cpus, tmpdir } from 'node:os';
import { join } from 'node:path';
import { publish } from '../report/publish.ts';
import type { Origin } from '../report/report.ts';
import { type Comparison, comparisonsOf, type Sample, tableOf } from './comparison.ts';
import { EXIT } from './exit-codes.ts';
import { checkNeeds, type Need } from './needs.ts';
import { processorSeconds, quiet } from './proc.ts';
import { refuse, stopAll } from './processes.ts';
import { Profiler } from './profile.ts';
import { buildRevision, type Revision } from './revision.ts';
import { inRounds, type Subject, warmUp } from './rounds.ts';
import { makeDirectory } from './settings.ts';
import { figure } from './tables.ts';
import { Judges } from './verdicts.ts';

export const TREE = join(import.meta.dirname, '..', '..');

// The options that the harness acts on. A scenario accepts those that it lists, and may give them other defaults.
export const SERVERS = { data: tmpdir(), port: 9200 };
export const TIMING = { seconds: 2, rounds: 5, 'warm-up': 30 };
export const BUILDS = { compare: '', profile: false };
export const PUBLISH = { publish: '' };
const COMMON = { ...SERVERS, ...TIMING, ...BUILDS, ...PUBLISH };

/** The number of ports that each system gets. */
const PORTS = 200;

/** A built tree, and how to start its nodes. */
export interface Build extends Revision {
  readonly firstPort: number;
  readonly nodeOptions: readonly string[];
}

/** A load whose processor time is measured. */
export interface Workload<One> {
  /** Returns the number of items or requests that it has completed. */
  load(subject: One, seconds: number): Promise<number>;
  /** Waits for work that the servers would otherwise do during the turn of another subject. */
  drain?(subject: One): Promise<void>;
}

export interface TimedRow<One> {
  readonly title: string;
  readonly subjects: readonly One[];
  readonly workload: Workload<One>;
}

/** One run of a scenario: its options, directory, ports, warm-up, rounds, results and verdicts. */
export class Run<Values extends object = object> extends Judges {
  readonly options: Values;
  readonly profiler: Profiler | undefined;
  readonly #origin: Origin;
  readonly #common: typeof COMMON;
  readonly #rows: Comparison[] = [];
  readonly #versions = { 'Node.js': process.versions.node };
  #directory: string | undefined;
  #other: Revision | undefined;
  #systems = 0;

  /** `command` followed by `args` has started the run. */
  constructor(command: string, args: readonly string[], options: Values) {
    super();
    this.options = options;
    this.#common = { ...COMMON, ...options };
    const { profile, compare, publish: part } = this.#common;
    if (profile && (compare || part))
      refuse('--profile slows the nodes down, so it goes with neither --compare nor --publish');
    this.profiler = profile ? new Profiler(this.directory) : undefined;
    this.#origin = originOf([command, ...args].join(' '));
    const { commit, machine } = this.#origin;
    console.log(`${command} at ${commit}: ${machine}, Node.js ${process.versions.node}`);
  }

  /** Ends the run unless the machine has these. */
  need(...needs: readonly Need[]): void {
    Object.assign(this.#versions, checkNeeds(needs));
  }

  /** It is removed when the process ends. */
  get directory(): string {
    this.#directory ??= makeDirectory(this.#common.data);
    return this.#directory;
  }

  /** Each call returns the beginning of a range of ports that is still free. */
  readonly firstPort = (): number => this.#common.port + PORTS * this.#systems++;

  /** The present tree, with new ports. */
  build(name = 'Flotilla'): Build {
    const nodeOptions = this.profiler?.nodeOptions ?? [];
    return { name, tree: TREE, firstPort: this.firstPort(), nodeOptions };
  }

  /** The present tree, followed by that of `--compare`. */
  async builds(): Promise<Build[]> {
    const { compare } = this.#common;
    if (compare) this.#other ??= await buildRevision(TREE, compare, this.directory);
    return [this.build(), ...(this.#other ? [{ ...this.build(), ...this.#other }] : [])];
  }

  /** Adds rows to the results. `samples` has the rounds of each subject. */
  record(
    title: string,
    subjects: readonly Pick<Subject, 'name'>[],
    samples: readonly (readonly Sample[])[],
  ): void {
    const rows = comparisonsOf(
      title,
      subjects.map(({ name }) => name),
      samples,
    );
    this.#rows.push(...rows);
    for (const { unit, subjects: all } of rows) {
      const shown = all.map(
        ({ name, rounds }) => `${name} ${rounds.map((one) => figure(one)).join(', ')}`,
      );
      console.log(`[${process.uptime().toFixed(0)} s] ${title}, ${unit}: ${shown.join('; ')}`);
    }
  }

  /** Measures the subjects in alternating rounds, without a warm-up. */
  async compare<One extends Pick<Subject, 'name'>>(
    title: string,
    subjects: readonly One[],
    measure: (subject: One) => Promise<Sample>,
  ): Promise<void> {
    this.record(title, subjects, await inRounds(subjects, this.#common.rounds, measure));
  }

  async warmUp<One extends Subject>(
    subjects: readonly One[],
    load: (subject: One, seconds: number) => Promise<unknown>,
  ): Promise<void> {
    for (const one of subjects) await warmUp(one, this.#common['warm-up'], () => load(one, 1));
    await Promise.all(subjects.map(({ pids }) => quiet(pids)));
  }

  /** Warms the subjects up, and compares the processor time of their servers until these have come to rest. */
  time<One extends Subject>(
    title: string,
    subjects: readonly One[],
    workload: Workload<One>,
  ): Promise<void> {
    return this.#time([{ title, subjects, workload }]);
  }

  /** Times rows in alternating rounds, so that they can be compared with each other. A profile needs each row in one piece. */
  async timeInTurn<One extends Subject>(rows: readonly TimedRow<One>[]): Promise<void> {
    if (!this.profiler) return this.#time(rows);
    for (const row of rows) await this.#time([row]);
  }

  async #time<One extends Subject>(rows: readonly TimedRow<One>[]): Promise<void> {
    const settle = async (workload: Workload<One>, subject: One) => {
      await workload.drain?.(subject);
      await quiet(subject.pids);
    };
    for (const { subjects, workload } of rows) {
      await this.warmUp(subjects, (subject, seconds) => workload.load(subject, seconds));
      if (workload.drain) await Promise.all(subjects.map((one) => settle(workload, one)));
    }
    const turns = rows.flatMap((row) => row.subjects.map((subject) => ({ ...row, subject })));
    const [first] = turns;
    if (!first) return;
    const rounds = async () => {
      let total = 0;
      const samples = await inRounds(turns, this.#common.rounds, async ({ subject, workload }) => {
        const [before, began] = [processorSeconds(subject.pids), performance.now()];
        const count = await workload.load(subject, this.#common.seconds);
        const rate = (1000 * count) / (performance.now() - began);
        await settle(workload, subject);
        if (subject === first.subject) total += count;
        return { µs: (1e6 * (processorSeconds(subject.pids) - before)) / count, 'a second': rate };
      });
      for (const { title, subjects } of rows)
        this.record(title, subjects, samples.splice(0, subjects.length));
      return total;
    };
    await (this.profiler?.measure(first.title, first.subject.pids, rounds) ?? rounds());
  }

  /** Prints the results and verdicts, publishes them unless a check has failed, and ends the process with its servers. */
  async finish(): Promise<never> {
    const rows = this.#rows;
    if (rows.length > 0) console.log(`\n${tableOf(rows)}`);
    if (this.profiler) await stopAll();
    this.profiler?.print();
    const missed = this.targets.print();
    if (this.checks.print() > 0) process.exit(EXIT.failed);
    const published = {
      ...this.#origin,
      versions: this.#versions,
      revision: this.#other?.name,
      rows,
    };
    if (this.#common.publish) publish(TREE, { [this.#common.publish]: published });
    process.exit(missed > 0 ? EXIT.missed : 0);
  }
}

function originOf(command: string): Origin {
  const git = (...more: string[]) =>
    spawnSync('git', ['-C', TREE, ...more], { encoding: 'utf8' }).stdout?.trim();
  const changes = git('status', '--porcelain', 'src') ? ' with changes' : '';
  return {
    // These options name places on one machine, and do not change the figures of the present tree.
    command: command.replace(/ --(compare|data|filled|keep|port|publish)[ =]\S+/g, ''),
    commit: `${git('rev-parse', '--short', 'HEAD') || 'an unknown commit'}${changes}`,
    machine: `${cpus().length} cores (${cpus()[0]?.model.replace(/\((R|TM)\)| Processor/g, '')})`,
  };
}
