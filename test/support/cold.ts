import type { World } from '../../src/sim/index.ts';

export const READ_MS = 5;

/**
 * Flushes all replicas of the nodes that run, and empties their page caches. From then on, a read that was not fetched stops its node for
 * the time of a read of the disk, and is counted.
 */
export async function turnCold(world: World, cachedRecords = 10_000): Promise<{ reads: number }> {
  const replicas = world.machines.flatMap(({ node }) => [...(node?.replicas.all() ?? [])]);
  await world.settle(Promise.all(replicas.map((replica) => replica.flushApplied())));
  const blocked = { reads: 0 };
  for (const machine of world.machines) {
    let until = 0;
    machine.limitCache(cachedRecords, READ_MS, () => {
      blocked.reads++;
      until = Math.max(until, world.time.now) + READ_MS;
      const mine = until;
      world.pause(machine.name);
      world.time.after(until - world.time.now, () => mine === until && world.resume(machine.name));
    });
  }
  return blocked;
}
