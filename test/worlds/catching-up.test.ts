import { expect, test } from 'vitest';
import { PROBATION_MS } from '../../src/base/timing/index.ts';
import { CatchUpCheck } from '../../src/cluster/service/index.ts';
import type { World } from '../../src/sim/index.ts';
import { holdersOf } from '../../src/state/controller/index.ts';
import { SMALL } from '../support/scenario.ts';
import { Workload } from '../support/workload.ts';
import { createTable, formedWorld, nodeOf } from '../support/world.ts';

function checkOf(world: World, name: string): CatchUpCheck {
  const { backups, notices } = world.machine(name);
  if (!backups) throw new Error(`${name} does not run`);
  return new CatchUpCheck(nodeOf(world, name), backups.client, (line) => notices.push(line));
}

function appliedOn(world: World, name: string): number[] {
  const { map, replicas } = nodeOf(world, name);
  return map.groups.map(({ id }) => replicas.get(id)?.state.appliedIndex ?? 0);
}

test.each([1, 2, 3])(
  '[O9] a node has caught up only with all that it missed, under a load that never pauses (seed %i)',
  async (seed) => {
    const world = await formedWorld(seed, { limits: SMALL });
    const table = await createTable(world, 't');
    const workload = new Workload(world, table, { seed, thinkMs: [10, 30] });
    world.kill('n3');
    await world.run(8_000);
    const missed = appliedOn(world, 'n1');
    world.machine('n3').diskLatencyMs = [20, 40];
    world.launch('n3');
    await world.until(() => world.machine('n3').node !== undefined);
    const check = checkOf(world, 'n3');
    const obstacles = new Set<string | undefined>();
    await world.until(() => obstacles.add(check.obstacle()).has(undefined));
    expect([...obstacles].join()).toMatch(/the replicas of .*group.* have not caught up/);
    expect(appliedOn(world, 'n3').filter((index, i) => index < (missed[i] ?? 0))).toEqual([]);

    world.kill('n1');
    world.kill('n2');
    await world.run(5_000);
    expect(check.obstacle()).toBeUndefined();
    await world.start();
    await workload.stop();
    expect(world.failures).toEqual([]);
  },
);

test('[O9] a node catches up while another one is down', async () => {
  const world = await formedWorld(4);
  world.kill('n1');
  world.kill('n3');
  await world.start('n3');
  const check = checkOf(world, 'n3');
  await world.until(() => check.obstacle() === undefined, PROBATION_MS / 3);
  expect(world.machine('n3').notices).toContain('the replicas of this node have caught up');
});

test('[O9] a group without a majority keeps its last node waiting only for a while', async () => {
  const world = await formedWorld(5, { nodes: 7, groups: 14 });
  const { groups } = nodeOf(world, 'n1').map;
  const controllers = holdersOf(groups[0] as (typeof groups)[0]);
  const others = (names: readonly string[]) => names.filter((name) => !controllers.includes(name));
  const group = groups.find((one) => others(holdersOf(one)).length >= 2) as (typeof groups)[0];
  const gone = others(holdersOf(group)).slice(0, 2);
  const last = holdersOf(group).find((name) => !gone.includes(name)) as string;
  for (const name of [...gone, last]) world.kill(name);
  await world.start(last);
  const check = checkOf(world, last);
  check.obstacle();
  await world.run(PROBATION_MS - 1_000);
  expect(check.obstacle()).toMatch(new RegExp(`replicas of .*\\b${group.id}\\b`));
  await world.until(() => check.obstacle() === undefined, PROBATION_MS);
  expect(world.machine(last).notices.at(-1)).toMatch(/caught up, except in .* without a majority/);
});
