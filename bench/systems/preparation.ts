/** What happens to the systems of a comparison before they take turns. */
import { loadOf, quiet } from '../harness/proc.ts';
import type { Load } from '../harness/work.ts';
import type { System } from './system.ts';

const IDLE_MS = 3000;
/** Long enough for several requests of each of some hundred clients. */
const TUNING_TURN_MS = 200;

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

/** Prints how busy the systems are without requests. Each pays this during the turns of the others. */
export async function printIdleCosts(systems: readonly System[]): Promise<void> {
  if (process.platform !== 'linux') return;
  const costs = await Promise.all(systems.map(({ pids }) => loadOf(pids, IDLE_MS)));
  const shown = systems.map(({ name }, i) => `${name} ${(100 * (costs[i] ?? 0)).toFixed(1)} %`);
  console.log(`idle, of one core: ${shown.join(', ')}`);
}

/** Lets each system that has a choice of settings find the best one for a load. */
export async function tuneAll(systems: readonly System[], load: Load): Promise<void> {
  for (const system of systems) {
    const choice = await system.tune?.(load, TUNING_TURN_MS);
    if (choice) console.log(`${system.name}: ${choice}`);
  }
}
