import type { World, WorldOptions } from '../../src/sim/index.ts';
import { BELOW_FLOOR } from './released.ts';
import { releasedSoftware } from './released-software.ts';

/** The options of a world below the floor. It runs 0.7.0 under `--max-level`. */
export async function olderCluster(
  level: number,
): Promise<Pick<WorldOptions, 'beginsOld' | 'released'>> {
  return { beginsOld: true, released: { ...(await releasedSoftware(BELOW_FLOOR)), level } };
}

/** Kills all nodes, and starts these with the present build. By default they all start, and this waits for the newest level. */
export async function upgradeAtOnce(world: World, ...names: readonly string[]): Promise<void> {
  for (const machine of world.machines) if (machine.isRunning) world.kill(machine.name);
  for (const { name } of world.machines)
    if (names.length === 0 || names.includes(name)) world.machine(name).isOld = false;
  await world.start(...names);
  if (names.length > 0) return;
  await world.until(() => world.isReady && world.map?.level === world.newestLevel, 60_000);
}
