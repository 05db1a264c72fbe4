/**
 * `--profile`: measures the processor time of one request, by part of the program. The time of each thread comes from the kernel and is
 * exact. The main thread's time is divided in proportion to V8's samples. The threads of the profiler are left out.
 */

import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { callTreeOf } from './call-tree.ts';
import { type Profile, readProfiles, type Span, sharesOf } from './cpu-profile.ts';
import { giveUp } from './processes.ts';
import { row } from './tables.ts';
import { MAIN, ROLES, spent } from './threads.ts';

const SAMPLE_MICROSECONDS = 500;
/** Parts that cost less than this in every column are shown together. */
const SHOWN_MICROSECONDS = 0.2;
const SHOWN_FUNCTIONS = 20;
/** The call tree leaves out calls below this share of the main thread. */
const SHOWN_SHARE = 0.01;

/** One column of the table: the processor time of a request under one load, in microseconds. */
interface Cost {
  readonly title: string;
  readonly span: Span;
  readonly byRole: ReadonlyMap<string, number>;
  readonly kernel: number;
}

/** Collects the profiles of nodes that are started with its options. */
export class Profiler {
  readonly nodeOptions: readonly string[];
  readonly #directory: string;
  readonly #costs: Cost[] = [];

  constructor(directory: string) {
    if (process.platform !== 'linux') giveUp('--profile reads /proc: it needs Linux');
    this.#directory = join(directory, 'profiles');
    mkdirSync(this.#directory);
    this.nodeOptions = [
      ...['--cpu-prof', '--cpu-prof-dir', this.#directory],
      ...['--cpu-prof-interval', String(SAMPLE_MICROSECONDS)],
    ];
  }

  /** `work` returns the number by which its processor time is divided. */
  async measure(
    title: string,
    pids: readonly number[],
    work: () => Promise<number>,
  ): Promise<void> {
    this.#costs.push(await costOf(title, pids, work));
  }

  /** The nodes must have ended, since they write their profiles then. */
  print(): void {
    const costs = this.#costs;
    const profiles = readProfiles(this.#directory);
    console.log(
      '\nmicroseconds of processor time for a request or an item, of all nodes together\n',
    );
    for (const [i, { title }] of costs.entries()) console.log(`(${i + 1}) ${title}`);
    printCosts(costs, profiles);
    for (const cost of costs) printFunctions(cost, profiles);
  }
}

async function costOf(
  title: string,
  pids: readonly number[],
  work: () => Promise<number>,
): Promise<Cost> {
  const before = spent(pids);
  const from = monotonicMicroseconds();
  const count = await work();
  const to = monotonicMicroseconds();
  const after = spent(pids);
  const each = (seconds: number) => (1e6 * seconds) / count;
  const roles = ROLES.map((role) => {
    const seconds = (after.byRole.get(role) ?? 0) - (before.byRole.get(role) ?? 0);
    return [role, each(seconds)] as const;
  });
  return {
    title,
    span: { from, to },
    byRole: new Map(roles),
    kernel: each(after.kernel - before.kernel),
  };
}

/** The present time of the clock that V8's samples use, too. */
function monotonicMicroseconds(): number {
  return Number(process.hrtime.bigint() / 1000n);
}

function printCosts(costs: readonly Cost[], profiles: readonly Profile[]): void {
  const columns = costs.map(({ span, byRole }) => {
    const main = byRole.get(MAIN) ?? 0;
    const shares = sharesOf(profiles, span);
    return new Map([...shares].map(([part, share]) => [part, share * main]));
  });
  const parts = [...new Set(columns.flatMap((column) => [...column.keys()]))];
  const inAll = (part: string) => columns.reduce((sum, column) => sum + (column.get(part) ?? 0), 0);
  const isShown = (part: string) =>
    columns.some((column) => (column.get(part) ?? 0) >= SHOWN_MICROSECONDS);
  const shown = parts.filter(isShown).sort((a, b) => inAll(b) - inAll(a));

  const print = (name: string, values: readonly number[]) =>
    row(
      [name],
      values.map((value) => value.toFixed(1)),
      32,
    );
  row(
    ['part of the main thread'],
    costs.map((_, i) => `(${i + 1})`),
    32,
  );
  for (const part of shown)
    print(
      `  ${part}`,
      columns.map((column) => column.get(part) ?? 0),
    );
  const rest = columns.map((column) =>
    [...column].reduce((sum, [part, cost]) => (isShown(part) ? sum : sum + cost), 0),
  );
  print('  the rest', rest);
  console.log();
  for (const role of ROLES)
    print(
      role,
      costs.map(({ byRole }) => byRole.get(role) ?? 0),
    );
  const totals = costs.map(({ byRole }) => [...byRole.values()].reduce((a, b) => a + b, 0));
  print('all threads', totals);
  print(
    '  of it in the kernel',
    costs.map(({ kernel }) => kernel),
  );
}

function printFunctions({ title, span, byRole }: Cost, profiles: readonly Profile[]): void {
  const print = (share: number, text: string) =>
    console.log(
      `${(share * (byRole.get(MAIN) ?? 0)).toFixed(2).padStart(9)} ${(100 * share).toFixed(1).padStart(5)} %  ${text}`,
    );
  console.log(`\n${title}: the call tree of the main thread, in microseconds with callees\n`);
  for (const { name, depth, share } of callTreeOf(profiles, span, SHOWN_SHARE))
    print(share, `${' '.repeat(depth)}${name}`);
  console.log(`\n${title}: the most expensive functions, without callees\n`);
  const shares = [...sharesOf(profiles, span, 'function')].sort(([, a], [, b]) => b - a);
  for (const [name, share] of shares.slice(0, SHOWN_FUNCTIONS)) print(share, name);
}
