import { withCost } from '../load/cost.ts';
import type { System } from '../systems/system.ts';
import { loadOf, quiet } from './proc.ts';
import type { Result, Rounds } from './results.ts';
import { printFigures, printRatios } from './tables.ts';
import { type Action, type Load, WORKS } from './work.ts';

export interface Timing {
  /** The length of each load. */
  readonly seconds: number;
  readonly rounds: number;
}

export interface Plan extends Timing, Pick<Load, 'rate'> {
  readonly actions: readonly Action[];
  readonly connections: readonly number[];
}

const IDLE_MS = 3000;
const WARM_UP_SECONDS_MAX = 2;
/**
 * V8 compiles the path of a request during its first 100 000 or so. The first warm-up of a system's processes is therefore so many times as
 * long, and so is the first one with each further kind of request.
 */
const FIRST_WARM_UP = { ofProcesses: 12, ofAction: 4 };
/** The processes, and the systems with an action, that have had their first warm-up. */
const warm = new Set<string>();

export function loadsOf({ actions, connections, rate }: Plan): Load[] {
  return actions.flatMap((action) =>
    connections.map((count) => ({ action, connections: count, rate })),
  );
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

/** Compares the systems under each load of the plan. */
export async function alternate(systems: readonly System[], plan: Plan): Promise<Result[]> {
  const results: Result[] = [];
  for (const load of loadsOf(plan)) results.push(await compare(systems, load, plan));
  return results;
}

/**
 * Loads one system at a time, in turn. Prints each figure when it is measured, and then the ratios of the first system to each other one.
 * Each round begins with another system, so that none always follows the same one.
 */
export async function compare(
  systems: readonly System[],
  load: Load,
  { seconds, rounds }: Timing,
): Promise<Result> {
  const { action, connections, rate } = load;
  for (const system of systems) signal(system, 'SIGSTOP');
  const all = new Map<System, Rounds>();
  for (const system of systems) {
    const tuned = await awake(system, () =>
      prepare(system, load, Math.min(seconds, WARM_UP_SECONDS_MAX)),
    );
    if (tuned) console.log(`${system.name}: ${tuned}`);
    all.set(system, { name: system.name, tuned, rounds: [] });
  }
  for (let round = 0; round < rounds; round++) {
    for (const system of rotated(systems, round)) {
      const measured = await awake(system, () =>
        withCost(system.pids, () => system.load(action, connections, seconds, rate)),
      );
      all.get(system)?.rounds.push(measured);
      printFigures(WORKS[action].name, system.name, connections, measured);
    }
  }
  const result = { ...load, systems: [...all.values()] };
  printRatios(result);
  return result;
}

function rotated<T>(all: readonly T[], by: number): T[] {
  const at = by % all.length;
  return [...all.slice(at), ...all.slice(0, at)];
}

/** Wakes a system that may be frozen for some work. */
async function awake<T>(system: System, work: () => Promise<T>): Promise<T> {
  signal(system, 'SIGCONT');
  const result = await work();
  signal(system, 'SIGSTOP');
  return result;
}

/** Tunes a system. One that cannot be tuned gets the same load for a moment, so that its code is compiled, too. */
async function prepare(system: System, load: Load, seconds: number): Promise<string | undefined> {
  const tuned = await system.tune?.(load, seconds / 2);
  const processes = system.pids.join();
  const action = `${processes} ${system.name} ${load.action}`;
  const first = warm.has(processes) ? FIRST_WARM_UP.ofAction : FIRST_WARM_UP.ofProcesses;
  const length = warm.has(action) ? seconds : first * seconds;
  if (tuned === undefined) await system.load(load.action, load.connections, length, load.rate);
  warm.add(processes).add(action);
  await quiet(system.pids);
  return tuned;
}
