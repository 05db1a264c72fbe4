import { sleep } from '../harness/proc.ts';
import { row } from '../harness/tables.ts';
import { definitionOf } from '../systems/definitions.ts';
import { Crowd, WRONG } from './clients/crowd.ts';
import { Endpoints } from './clients/endpoints.ts';
import { Registers, type RegistersResult } from './clients/registers.ts';
import { BATCH_ITEMS } from './load/request-maker.ts';
import { between, countOf, type Summary } from './load/summary.ts';
import {
  PHASE_COLUMN,
  printPhase,
  printPhaseHeader,
  progress,
  progressOf,
  type Stage,
} from './stage.ts';

/**
 * A table begins with a shard for each group. These tables make sure that there are enough shards to give some to groups that are added
 * later.
 */
const MORE_TABLES = ['soak2', 'soak3', 'soak4'];
const WARM_UP_SECONDS = 3;
const CAPACITY_SECONDS = 8;
const POLL_MS = 100;
/** The number of lost items that are printed. */
const LINES_MAX = 10;

interface Phase {
  readonly name: string;
  readonly summary: Summary;
  readonly failedTries: Readonly<Record<string, number>>;
  readonly pauses: Pauses;
}

/** The longest acceptable times without a success, in milliseconds. */
export interface Pauses {
  readonly ofAllMax: number;
  readonly ofOneClientMax: number;
}

/** Runs the phases of a scenario while clients send requests as applications do. */
export class Play {
  readonly #stage: Stage;
  readonly #crowd: Crowd;
  readonly #endpoints: Endpoints;
  readonly #registers: Registers;
  readonly #phases: Phase[] = [];

  private constructor(stage: Stage, crowd: Crowd, endpoints: Endpoints) {
    this.#stage = stage;
    this.#crowd = crowd;
    this.#endpoints = endpoints;
    this.#registers = new Registers(stage.table, endpoints);
  }

  /** Creates and fills the tables, and measures the capacity. Then the clients go on with the part of it that the options name. */
  static async begin(stage: Stage): Promise<Play> {
    const { options } = stage;
    const { crowd, endpoints } = await clientsOf(stage);
    const play = new Play(stage, crowd, endpoints);
    const capacity = await capacityOf(crowd, Math.min(CAPACITY_SECONDS, options.seconds));
    console.log(`capacity of ${options.connections} clients: ${capacity.toFixed(0)} requests/s`);
    crowd.perSecond = options.share * capacity;
    await secondsOf(crowd, WARM_UP_SECONDS);
    return play;
  }

  /** Measures the clients while the events happen. If `pauses` is a number, it limits both times. */
  async phase(name: string, pauses: number | Pauses, events: () => Promise<void>): Promise<void> {
    progress(`phase: ${name}`);
    const crowd = this.#crowd;
    const from = crowd.seconds.length;
    await events();
    // The effect of the events on the last second is in the report of that second.
    await secondsOf(crowd, 1);
    const failedTries = sumOf(crowd.seconds.slice(from).map((second) => second.failedTries));
    const summary = between(crowd, from);
    const bounds =
      typeof pauses === 'number' ? { ofAllMax: pauses, ofOneClientMax: pauses } : pauses;
    this.#phases.push({ name, summary, failedTries, pauses: bounds });
  }

  /** Waits for one phase without events. */
  calm(): Promise<void> {
    return secondsOf(this.#crowd, this.#stage.options.seconds);
  }

  /** Stops the clients, reads back everything that was acknowledged, and adds the verdicts. */
  async end(): Promise<void> {
    const crowd = this.#crowd;
    await crowd.stop();
    const histories = await this.#registers.stop();
    const lost = await crowd.lost();
    this.#endpoints.stop();
    print(this.#phases);
    console.log(
      `\n${crowd.itemsWritten} items written and read back; ${histories.operations} operations on registers, ` +
        `${histories.unknown} of them without an answer`,
    );
    for (const line of [...lost.slice(0, LINES_MAX), ...histories.faults]) console.log(line);
    judge(this.#stage, this.#phases, crowd, histories, lost.length);
  }
}

/** Creates and fills the tables, and starts clients on them at full speed. */
async function clientsOf(stage: Stage): Promise<{ crowd: Crowd; endpoints: Endpoints }> {
  const { cluster, options } = stage;
  const { connections: clients, size: valueBytes } = options;
  const tables = [stage.table, ...MORE_TABLES];
  for (const name of MORE_TABLES) await cluster.alter('CreateTable', name, definitionOf(name));
  const share = Math.ceil(options.items / (BATCH_ITEMS * tables.length)) * BATCH_ITEMS;
  for (const [i, table] of tables.entries()) {
    await stage.fill(i * share, share, cluster.ports, stage.loader, table);
  }
  const endpoints = new Endpoints(cluster);
  const items = share * tables.length;
  const crowd = new Crowd({ tables, clients, items, valueBytes, endpoints });
  crowd.onSecond = (second) => progressOf('load', second);
  return { crowd, endpoints };
}

async function capacityOf(crowd: Crowd, seconds: number): Promise<number> {
  await secondsOf(crowd, WARM_UP_SECONDS);
  const from = crowd.seconds.length;
  await secondsOf(crowd, seconds);
  return between(crowd, from).perSecond;
}

/** Resolves when the clients have run for this many more seconds. */
async function secondsOf(crowd: Crowd, count: number): Promise<void> {
  const until = crowd.seconds.length + count;
  while (crowd.seconds.length < until) await sleep(POLL_MS);
}

function print(phases: readonly Phase[]): void {
  printPhaseHeader();
  for (const { name, summary, failedTries } of phases) {
    printPhase(name, summary);
    for (const [why, count] of Object.entries(failedTries)) {
      row([`  a try failed: ${why}`], [count], PHASE_COLUMN);
    }
  }
}

function judge(
  { checks, targets }: Stage,
  phases: readonly Phase[],
  crowd: Crowd,
  histories: RegistersResult,
  lost: number,
): void {
  for (const { name, summary, pauses } of phases) {
    const { ofAllMax, ofOneClientMax } = pauses;
    targets.atMost(`${name}: longest time without a success`, summary.gapMs, ofAllMax, 'ms');
    targets.atMost(`${name}: of one client`, summary.connectionGapMs, ofOneClientMax, 'ms');
  }
  const failures = sumOf(crowd.seconds.map((second) => second.failures));
  const wrong = failures[WRONG] ?? 0;
  const all = countOf(failures);
  checks.atMost('requests that failed for good', all - wrong + histories.unknown, 0);
  checks.atMost('answers that contradict earlier ones', wrong, 0);
  checks.atMost('acknowledged and lost', lost, 0);
  checks.atMost('registers that are not linearizable', histories.faults.length, 0);
}

function sumOf(all: readonly Readonly<Record<string, number>>[]): Record<string, number> {
  const sum: Record<string, number> = {};
  for (const counts of all) {
    for (const [why, count] of Object.entries(counts)) sum[why] = (sum[why] ?? 0) + count;
  }
  return sum;
}
