import { type Measured, sampleOf, withCost } from '../load/cost.ts';
import { GO, WRK } from '../systems/rivals.ts';
import type { System } from '../systems/system.ts';
import { comparisonsOf, tableOf } from './comparison.ts';
import { counts, namesOf, type Options, someOf } from './options.ts';
import { loadOf, quiet } from './proc.ts';
import { giveUp, requireTools } from './processes.ts';
import type { Profiler } from './profile.ts';
import type { Result } from './results.ts';
import { inRounds, warmUp } from './rounds.ts';
import type { TIMING } from './run.ts';
import type { Settings } from './settings.ts';
import { printFigures } from './tables.ts';
import { isYcsb, type Load, roundUp, WORKS } from './work.ts';

const IDLE_MS = 3000;

/** The options that choose loads and their items. */
export const LOADS = {
  actions: someOf(namesOf(WORKS), []),
  connections: counts(),
  rate: 0,
  keys: 100_000,
  size: 256,
};

/** `usual` has the lists for options that were not given. */
export function planOf(
  given: Options<typeof LOADS>,
  usual: Pick<typeof given, 'actions' | 'connections'>,
  directory: string,
  nodes = 3,
): { readonly loads: Load[]; readonly settings: Settings } {
  const { actions } = given.actions.length > 0 ? given : usual;
  const { connections } = given.connections.length > 0 ? given : usual;
  const [rate, hasYcsb] = [given.rate || undefined, actions.some(isYcsb)];
  if (hasYcsb && !actions.every(isYcsb))
    giveUp('YCSB has records of its own, so --actions cannot mix it with other loads');
  requireTools([hasYcsb || rate ? GO : WRK]);
  return {
    loads: actions.flatMap((action) =>
      connections.map((count) => ({ action, connections: roundUp(count, nodes), rate })),
    ),
    settings: {
      table: 'bench',
      keys: given.keys,
      valueBytes: given.size,
      isYcsb: hasYcsb,
      directory,
    },
  };
}

function signal({ pids, isFrozenBetween }: System, name: 'SIGSTOP' | 'SIGCONT'): void {
  if (isFrozenBetween) for (const pid of pids) process.kill(pid, name);
}

/** Writes every key into each system. */
export async function fillAll(systems: readonly System[]): Promise<void> {
  for (const system of systems) {
    console.log(`${system.name}: writing every key`);
    const began = performance.now();
    await system.fill();
    console.log(`  took ${((performance.now() - began) / 1000).toFixed(1)} s`);
  }
  for (const { pids } of systems) await quiet(pids);
}

/** Prints how busy the systems are while another one is measured. Those that are not frozen stay up in that time, without requests. */
export async function printIdleCosts(systems: readonly System[]): Promise<void> {
  if (process.platform !== 'linux') return;
  const costs = await Promise.all(systems.map(({ pids }) => loadOf(pids, IDLE_MS)));
  const shown = systems.map(({ name, isFrozenBetween }, i) => {
    const frozen = isFrozenBetween ? ' (frozen while others are measured)' : '';
    return `${name} ${(100 * (costs[i] ?? 0)).toFixed(1)} %${frozen}`;
  });
  console.log(`idle, of one core: ${shown.join(', ')}`);
}

/** Loads the systems in turn. Prints each figure when it is measured, and then the medians and ratios. */
export async function compare(
  systems: readonly System[],
  load: Load,
  timing: typeof TIMING,
  profiler?: Profiler,
): Promise<Result> {
  const { action, connections, rate } = load;
  const title = `${WORKS[action].name}, ${connections}`;
  for (const system of systems) signal(system, 'SIGSTOP');
  const tuned: (string | undefined)[] = [];
  for (const system of systems)
    tuned.push(await awake(system, () => prepare(system, load, timing['warm-up'])));
  let all: Measured[][] = [];
  const rounds = async () => {
    all = await inRounds(systems, timing.rounds, async (system) => {
      const measured = await awake(system, () =>
        withCost(system.pids, () => system.load(action, connections, timing.seconds, rate)),
      );
      printFigures(WORKS[action].name, system.name, connections, measured);
      return measured;
    });
    return (all[0] ?? []).reduce((sum, { requests }) => sum + requests, 0);
  };
  await (profiler?.measure(title, systems[0]?.pids ?? [], rounds) ?? rounds());
  const names = systems.map(({ name }) => name);
  const samples = all.map((figures) => figures.map(sampleOf));
  if (samples.flat().length > 1)
    console.log(`\n${tableOf(comparisonsOf(title, names, samples))}\n`);
  return {
    ...load,
    systems: names.map((name, i) => ({ name, tuned: tuned[i], rounds: all[i] ?? [] })),
  };
}

/** Wakes a system that may be frozen for some work. */
async function awake<T>(system: System, work: () => Promise<T>): Promise<T> {
  signal(system, 'SIGCONT');
  const result = await work();
  signal(system, 'SIGSTOP');
  return result;
}

/** Tunes a system, or else warms it up. */
async function prepare(
  system: System,
  load: Load,
  secondsMax: number,
): Promise<string | undefined> {
  const tuned = await system.tune?.(load, 1);
  if (tuned) console.log(`${system.name}: ${tuned}`);
  else
    await warmUp(system, secondsMax, () =>
      system.load(load.action, load.connections, 1, load.rate),
    );
  await quiet(system.pids);
  return tuned;
}
