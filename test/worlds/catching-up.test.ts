import { expect, test } from 'vitest';
import { PROBATION_MS } from '../../src/base/timing/index.ts';
import { quarantineAll } from '../../src/cluster/node/index.ts';
import { CatchUpCheck } from '../../src/cluster/service/index.ts';
import type { World } from '../../src/sim/index.ts';
import { type GroupRecord, replicaNodesOf } from '../../src/state/controller/index.ts';
import { SMALL } from '../support/scenario.ts';
import { Workload } from '../support/workload.ts';
import { createTable, formedWorld, makeWorld, nodeOf } from '../support/world.ts';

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

test('[O9] a node has not caught up while it has no link to a member that runs', async () => {
  const world = await formedWorld(4, { groups: 1 });
  const [cut = '', restarted = ''] = world.others(world.leader(0)?.name ?? '');
  world.kill(restarted);
  world.network.cut(cut, restarted);
  world.network.cut(restarted, cut);
  await world.start(restarted);
  const check = checkOf(world, restarted);
  check.obstacle();
  await world.run(2 * PROBATION_MS);
  expect(check.obstacle()).toBe(`this node has no connection to ${cut}, which other nodes reach`);
  world.heal();
  await world.until(() => check.obstacle() === undefined, PROBATION_MS);
});

test('[O9] a group without a majority keeps its last node waiting only for a while', async () => {
  const world = await formedWorld(5, { nodes: 7, groups: 14 });
  const { groups } = nodeOf(world, 'n1').map;
  const controllers = replicaNodesOf(groups[0] as (typeof groups)[0]);
  const others = (names: readonly string[]) => names.filter((name) => !controllers.includes(name));
  const group = groups.find((one) => others(replicaNodesOf(one)).length >= 2) as (typeof groups)[0];
  const gone = others(replicaNodesOf(group)).slice(0, 2);
  const last = replicaNodesOf(group).find((name) => !gone.includes(name)) as string;
  for (const name of [...gone, last]) world.kill(name);
  await world.start(last);
  const check = checkOf(world, last);
  check.obstacle();
  await world.run(PROBATION_MS - 1_000);
  expect(check.obstacle()).toMatch(new RegExp(`replicas of .*\\b${group.id}\\b`));
  await world.until(() => check.obstacle() === undefined, PROBATION_MS);
  expect(world.machine(last).notices.at(-1)).toMatch(/caught up, except in .* without a leader/);
});

test('[O9] a node catches up although the controller has no majority', async () => {
  const world = await formedWorld(6, { nodes: 7 });
  const controllers = nodeOf(world, 'n1').map.groups.slice(0, 1).flatMap(replicaNodesOf);
  const name = world.machines.find((one) => !controllers.includes(one.name))?.name ?? '';
  for (const one of [...controllers.slice(0, 2), name]) world.kill(one);
  await world.start(name);
  const check = checkOf(world, name);
  await world.until(() => check.obstacle() === undefined, 3 * PROBATION_MS);
  expect(world.machine(name).notices.at(-1)).toMatch(/caught up, except in .*\b0\b/);
});

test('[O9] a group whose other replicas are damaged keeps its last node waiting only for a while', async () => {
  const world = await formedWorld(5, { nodes: 7, groups: 14 });
  const [controllers = [], ...data] = nodeOf(world, 'n1').map.groups.map(replicaNodesOf);
  const others = (names: readonly string[]) => names.filter((name) => !controllers.includes(name));
  const holders = data.find((names) => others(names).length >= 2) ?? [];
  const damaged = others(holders).slice(0, 2);
  const last = holders.find((name) => !damaged.includes(name)) ?? '';
  for (const name of damaged)
    await world.settle(quarantineAll(world.machine(name).disk.process(), name, 'it is damaged'));
  world.powerOff(...holders);
  for (const name of damaged) world.machine(name).loseEngine();
  await world.start(...holders);
  const check = checkOf(world, last);
  await world.until(() => check.obstacle() === undefined, 2 * PROBATION_MS);
  expect(world.machine(last).notices.join()).toMatch(/caught up, except in .* without a leader/);
});

/** The groups that would stop with n1 or n2. */
function groupsOfTwo(world: World): number[] {
  const { map, replicas } = nodeOf(world, 'n1');
  const isWhole = (id: number) => {
    const voters = replicas.get(id)?.raft.config.incoming ?? [];
    const isMember = (one: string) => map.nodes.some(({ incarnation }) => incarnation === one);
    return voters.filter(({ incarnation }) => isMember(incarnation)).length >= 3;
  };
  return map.groups.map(({ id }) => id).filter((id) => !isWhole(id));
}

test('[O9] a new node waits for the groups that have too few replicas without it', async () => {
  const world = await formedWorld(7, { nodes: 3, firstNodes: 2 });
  await world.start('n3');
  const check = checkOf(world, 'n3');
  await world.until(() => check.obstacle() === undefined);
  expect(groupsOfTwo(world)).toEqual([]);
});

test('[O9] an emptied host waits for the replicas that its first process has taken from the second', async () => {
  const options = { replacesSelf: true, processes: [1, 1, 2], replaceAfterMs: 20_000 };
  const world = makeWorld(8, { ...options, groups: 6 });
  await world.start();
  await world.run(10_000);
  const host = ['n3', 'n3.2'];
  world.powerOff(...host);
  for (const name of host) world.machine(name).mount();
  await world.start('n3');
  const first = checkOf(world, 'n3');
  await world.until(
    () => world.map?.removed.length === 1 && world.map.groups.every(({ changing }) => !changing),
  );
  await world.run(3_000);
  expect(first.obstacle()).toBeDefined();
  world.machine('n3').diskLatencyMs = [300, 400];
  const isTaken = ({ leaving }: GroupRecord) => leaving.some(({ node }) => node === 'n3.2');
  await world.until(() => nodeOf(world, 'n1').map.groups.some(isTaken));
  await world.start('n3.2');
  const second = checkOf(world, 'n3.2');
  await world.until(() => second.obstacle() === undefined);
  expect(groupsOfTwo(world)).toEqual([]);
});
