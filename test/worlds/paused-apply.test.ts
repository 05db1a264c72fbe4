import { expect, test } from 'vitest';
import { Workload } from '../support/workload.ts';
import { createTable, formedWorld } from '../support/world.ts';

const KB = 1024;
/** So little that what comes while a node is away fills them. */
const LIMITS = { memtableBytes: 2 * KB, memtablesBytesMax: 16 * KB };

test('[R8] [F9] a node that comes back and can not apply what it has in its log is not made to lead, and nobody waits for it', async () => {
  const world = await formedWorld(1, { limits: LIMITS });
  const table = await createTable(world, 't');
  const workload = new Workload(world, table, { seed: 1, thinkMs: [5, 20], keys: 600 });
  await world.run(3_000);
  const machine = world.machine('n1');
  const replicas = () => [...(machine.node?.replicas.all() ?? [])];
  expect(replicas().some(({ isLeader }) => isLeader)).toBe(true);
  machine.kill();
  await world.run(4_000);
  await world.start('n1');
  const held: (() => void)[] = [];
  machine.holdEngine = (step) => held.push(step);
  workload.longestGapMs = 0;
  // Longer than a router tries.
  await world.run(10_000);
  expect(workload.longestGapMs).toBeLessThan(1_000);
  expect(replicas().some(({ isLeader }) => isLeader)).toBe(false);
  expect(machine.notices.at(-1)).toMatch(
    /^transferring leadership .* nothing could be applied for \d+ ms/,
  );
  machine.holdEngine = undefined;
  for (const step of held) step();
  await world.until(() => replicas().some(({ isLeader }) => isLeader), 60_000);
  await workload.stop();
  expect(await workload.faults()).toEqual([]);
});
