import { type Measured, sampleOf, withCost } from '../load/cost.ts';
import { rate as rateOf } from '../load/figures.ts';
import { RELATIVE } from '../report/report.ts';
import type { System } from '../systems/system.ts';
import { loadOf, quiet } from './proc.ts';
import { median } from './ratios.ts';
import { inRounds, warmUp } from './rounds.ts';
import type { Run, TIMING } from './run.ts';
import { type Load, titleOf } from './work.ts';

const IDLE_MS = 3000;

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

/** Prints how busy the systems are while another one is measured. They stay up in that time, without requests. */
export async function printIdleCosts(systems: readonly System[]): Promise<void> {
  if (process.platform !== 'linux') return;
  const costs = await Promise.all(systems.map(({ pids }) => loadOf(pids, IDLE_MS)));
  const shown = systems.map(({ name }, i) => `${name} ${(100 * (costs[i] ?? 0)).toFixed(1)} %`);
  console.log(`idle, of one core: ${shown.join(', ')}`);
}

/** Loads the systems in turn, and records their figures. Returns the median rate of each system by its name. */
export async function compare(
  run: Run,
  systems: readonly System[],
  load: Load,
  timing: typeof TIMING,
): Promise<Map<string, number>> {
  const { action, connections, rate } = load;
  const title = titleOf(load);
  const send = (system: System, seconds: number) => system.load(action, connections, seconds, rate);
  for (const system of systems) {
    const tuned = await system.tune?.(load, 1);
    if (tuned) console.log(`${system.name}: ${tuned}`);
    else await warmUp(system, timing['warm-up'], () => send(system, 1));
    await quiet(system.pids);
  }
  let all: Measured[][] = [];
  const rounds = async () => {
    all = await inRounds(systems, timing.rounds, (system) =>
      withCost(system.pids, () => send(system, timing.seconds)),
    );
    return (all[0] ?? []).reduce((sum, { requests }) => sum + requests, 0);
  };
  await (run.profiler?.measure(title, systems[0]?.pids ?? [], rounds) ?? rounds());
  run.record(
    title,
    systems,
    all.map((figures) => figures.map(sampleOf)),
  );
  for (const { failure } of all.flat()) if (failure) console.log(`an error: ${failure}`);
  const errors = (all[0] ?? []).reduce((sum, figures) => sum + figures.errors, 0);
  run.checks.equal(`${title}: requests that failed`, errors, 0);
  return new Map(systems.map(({ name }, i) => [name, median((all[i] ?? []).map(rateOf))]));
}

/** Records the rounds of several loads, each with its rate divided by the median of the first load. Returns these ratios. */
export function recordAgainstFirst(
  run: Run,
  titles: readonly string[],
  all: readonly (readonly Measured[])[],
): number[][] {
  const first = median((all[0] ?? []).map(rateOf));
  return all.map((rounds, at) => {
    const ratios = rounds.map((one) => rateOf(one) / first);
    const samples = rounds.map((one, i) => ({ ...sampleOf(one), [RELATIVE]: ratios[i] ?? 1 }));
    run.record(titles[at] ?? '', [{ name: 'Flotilla' }], [samples]);
    return ratios;
  });
}
