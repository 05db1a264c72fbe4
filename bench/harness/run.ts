import { spawnSync } from 'node:child_process';
import { cpus, tmpdir } from 'node:os';
import { join } from 'node:path';
import { publish } from '../report/publish.ts';
import { type Origin, RATE, RELATIVE } from '../report/report.ts';
import {
  type Comparison,
  comparisonsOf,
  figuresIn,
  type Sample,
  tableOf,
  withEarlierRounds,
} from './comparison.ts';
import { EXIT } from './exit-codes.ts';
import { checkNeeds, type Need } from './needs.ts';
import { quiet } from './proc.ts';
import { refuse, stopAll } from './processes.ts';
import { Profiler } from './profile.ts';
import { ratiosInRounds } from './ratios.ts';
import { buildRevision, type Revision } from './revision.ts';
import { inRounds, type Subject } from './rounds.ts';
import { makeDirectory } from './settings.ts';
import { figure } from './tables.ts';
import {
  fittedTurnMs,
  type Pace,
  type Player,
  playRound,
  type Score,
  sampleOf,
  TURN_MS,
  type Turn,
  warmUp,
} from './turns.ts';
import { Judges } from './verdicts.ts';

export const TREE = join(import.meta.dirname, '..', '..');
export const MACHINE = `${cpus().length} cores (${cpus()[0]?.model.replace(/\((R|TM)\)| Processor/g, '')})`;
/** The share of `--warm-up` that is repeated before a comparison with a rival. */
export const SECOND_WARM_UP = 1 / 4;

// The options that the harness acts on. A scenario accepts those that it lists, and may give them other defaults.
export const SERVERS = { data: tmpdir(), port: 9200 };
export const TIMING = { seconds: 2, rounds: 5, 'warm-up': 30 };
/** With the default of `--turn-ms`, the scenario and the latency of its requests decide. */
export const TURNS = { ...TIMING, seconds: 4, 'turn-ms': 0 };
export const BUILDS = { compare: '', profile: false };
/** How often the whole scenario is played with new processes. V8 compiles no two of them quite alike. */
export const STARTS = { starts: 1 };
export const PUBLISH = { publish: '' };
const COMMON = { ...SERVERS, ...TURNS, ...BUILDS, ...STARTS, ...PUBLISH };

/** The number of ports that each system gets. */
const PORTS = 200;
/** Each row begins with an unmeasured round of this length, which shows how long its requests take. */
const REHEARSAL_SECONDS = 0.5;

/** A built tree, and how to start its nodes. */
export interface Build extends Revision {
  readonly firstPort: number;
  readonly nodeOptions: readonly string[];
}

/** What a scenario may choose about its turns. */
export type Turns = Partial<Pick<Pace, 'turnMs' | 'leadMs'>>;

/** One run of a scenario: its options, directory, ports, warm-up, rounds, results and verdicts. */
export class Run<Values extends object = object> extends Judges {
  readonly options: Values;
  readonly profiler: Profiler | undefined;
  readonly #origin: Origin;
  readonly #common: typeof COMMON;
  #rows: Comparison[] = [];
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

  /** Plays a scenario `--starts` times. The rows of each start get the rounds of the earlier ones. */
  async play(scenario: () => Promise<void>): Promise<void> {
    await scenario();
    for (let start = 1; start < this.#common.starts; start++) {
      await stopAll();
      const earlier = this.#rows.splice(0);
      await scenario();
      this.#rows = this.#rows.map((row, i) => withEarlierRounds(row, earlier[i]));
    }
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

  /** Measures whole jobs, one at a time and in alternating order. */
  async compare<One extends Pick<Subject, 'name'>>(
    title: string,
    subjects: readonly One[],
    measure: (subject: One) => Promise<Sample>,
  ): Promise<void> {
    this.record(title, subjects, await inRounds(subjects, this.#common.rounds, measure));
  }

  /** Loads all players for this share of `--warm-up` seconds. */
  async warmUp(players: readonly Player[], share = 1): Promise<void> {
    await warmUp(players, share * this.#common['warm-up']);
    await Promise.all(players.map(({ pids }) => quiet(pids)));
  }

  /** Measures players in turns, and records them as the columns of one row. Returns the rounds of each. */
  async inTurns(title: string, players: readonly Player[], turns?: Turns): Promise<Sample[][]> {
    const samples = await this.#measure(title, players, turns);
    this.record(title, players, samples);
    return samples;
  }

  /** The same for the features of one build. Each player gets a row with its name as the title, and with its ratios to the first one. */
  async againstFirst(players: readonly Player[], turns?: Turns): Promise<Sample[][]> {
    const samples = await this.#measure(players[0]?.name ?? '', players, turns);
    for (const [i, { name }] of players.entries()) {
      const rounds = samples[i] ?? [];
      const ratios = ratiosInRounds(figuresIn(RATE, rounds), figuresIn(RATE, samples[0]));
      const all = rounds.map((sample, round) => ({ ...sample, [RELATIVE]: ratios[round] ?? 0 }));
      this.record(name, [{ name: 'Flotilla' }], [all]);
    }
    return samples;
  }

  async #measure(
    title: string,
    players: readonly Player[],
    turns: Turns = {},
  ): Promise<Sample[][]> {
    const [first] = players;
    if (!first) return [];
    const pace = await this.#paceOf(players, turns);
    console.log(`${title}: turns of ${figure(pace.turnMs, 2)} ms`);
    const scores = players.map((): Score[] => []);
    const rounds = async () => {
      for (let round = 0; round < this.#common.rounds; round++)
        for (const [i, score] of (await playRound(players, pace)).entries()) scores[i]?.push(score);
      return turnsOf(scores[0]).reduce((sum, { count }) => sum + count, 0);
    };
    await (this.profiler?.measure(title, first.pids, rounds) ?? rounds());
    for (const [i, { name }] of players.entries()) {
      const failures = turnsOf(scores[i]).flatMap((turn) => turn.failures);
      if (failures.length === 0) continue;
      console.log(`${name}: ${failures[0]}`);
      this.checks.equal(`${title}: requests to ${name} that failed`, failures.length, 0);
    }
    return scores.map((all) => all.map(sampleOf));
  }

  async #paceOf(players: readonly Player[], { turnMs = TURN_MS, leadMs }: Turns): Promise<Pace> {
    const { seconds, 'turn-ms': given } = this.#common;
    const rehearsal = await playRound(players, { seconds: REHEARSAL_SECONDS, turnMs });
    // A single load needs no turns, and runs for the whole round.
    const fitted =
      players.length > 1 ? fittedTurnMs({ seconds, turnMs }, rehearsal) : 1000 * seconds;
    return { seconds, turnMs: given || fitted, leadMs };
  }

  /** Prints the results and verdicts, publishes them unless a check has failed, and ends the process with its servers. */
  async finish(): Promise<never> {
    const rows = this.#rows;
    if (rows.length > 0) console.log(`\n${tableOf(rows, undefined, 3)}`);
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

function turnsOf(scores: readonly Score[] = []): Turn[] {
  return scores.flatMap(({ turns }) => turns);
}

function originOf(command: string): Origin {
  const git = (...more: string[]) =>
    spawnSync('git', ['-C', TREE, ...more], { encoding: 'utf8' }).stdout?.trim();
  const changes = git('status', '--porcelain', 'src') ? ' with changes' : '';
  return {
    // These options name places on one machine, and do not change the figures of the present tree.
    command: command.replace(/ --(compare|data|filled|keep|port|publish)[ =]\S+/g, ''),
    commit: `${git('rev-parse', '--short', 'HEAD') || 'an unknown commit'}${changes}`,
    machine: MACHINE,
  };
}
