import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  type ClusterMap,
  countHosts,
  hostsIn,
  type NodeName,
  type NodeRecord,
  nextSteps,
  nodeOfProcess,
} from '../../../src/state/controller/index.ts';
import { nodes, TestController } from './support.ts';

const ROUNDS_MAX = 100;

function processOf(host: string, number: number): NodeRecord {
  const name = nodeOfProcess(host, number);
  const addresses = { http: `${host}:80`, peer: `${host}:${70 + number}`, zone: '' };
  return { name, incarnation: `of ${name}`, ...addresses, ...(number > 1 && { host }) };
}

/** Forms a cluster as `--processes` does, with so many processes on each host. No replica has moved yet. */
async function formedOn(
  processes: readonly number[],
  level = 4,
  groups = processes.length * (processes[0] ?? 1),
): Promise<TestController> {
  const controller = await TestController.open();
  const first = nodes(processes.length);
  controller.apply({ kind: 'form', clusterId: 'aa', nodes: first, groups });
  const incarnations = first.map(({ incarnation }) => incarnation);
  controller.apply({ kind: 'raise-level', level, incarnations });
  for (const [i, { name }] of first.entries()) {
    for (let number = 2; number <= (processes[i] ?? 1); number++)
      controller.apply({ kind: 'add-node', node: processOf(name, number) });
  }
  return controller;
}

function hostsOfGroups(map: ClusterMap): string[][] {
  const hostOf = hostsIn(map.nodes);
  return map.groups.map(({ replicas }) => replicas.map(({ node }) => hostOf(node)));
}

/** Takes one round of steps, and returns whether there were any. */
function step(controller: TestController, dead: readonly NodeName[]): boolean {
  const troubles = { down: dead, dead };
  const hasSteps = nextSteps(controller.machine.map, troubles).length > 0;
  controller.apply({ kind: 'place', ...troubles });
  for (const hosts of hostsOfGroups(controller.machine.map))
    expect(new Set(hosts).size).toBe(hosts.length);
  return hasSteps;
}

function settle(controller: TestController, dead: readonly NodeName[] = []): ClusterMap {
  for (let round = 0; round < ROUNDS_MAX; round++) {
    for (const { id, replicas, plan, changing } of controller.machine.map.groups) {
      const ids = replicas.map(({ replica }) => replica);
      if (changing) controller.apply({ kind: 'members-settled', group: id, plan, replicas: ids });
    }
    if (!step(controller, dead)) return controller.machine.map;
  }
  throw new Error('the steps do not end');
}

function replicasOn({ groups }: ClusterMap, name: NodeName): number {
  return groups.filter(({ replicas }) => replicas.some(({ node }) => node === name)).length;
}

test.each([[[4]], [[2, 2]], [[2, 2, 2]], [[8, 8, 8]], [[3, 3, 3, 3, 3]]])(
  '[C14] [C5] on hosts with %j processes, each node leads a group and has its share',
  async (processes) => {
    const map = settle(await formedOn(processes));
    for (const hosts of hostsOfGroups(map))
      expect(hosts).toHaveLength(Math.min(3, processes.length));
    const names = map.nodes.map(({ name }) => name);
    const leaders = map.groups.slice(1).map(({ replicas }) => replicas[0]?.node);
    expect(leaders.toSorted()).toEqual(names.toSorted());
    const loads = names.map((name) => replicasOn(map, name));
    expect(Math.max(...loads) - Math.min(...loads)).toBeLessThanOrEqual(1);
  },
);

test.each([[[3]], [[4]], [[8]], [[3, 3]]])(
  '[C5] on hosts with %j processes, each node leads a group although replicas moved before the next process joined',
  async (processes) => {
    const controller = await formedOn(
      processes.map(() => 1),
      4,
      processes.reduce((sum, count) => sum + count),
    );
    for (const [i, { name }] of nodes(processes.length).entries()) {
      for (let number = 2; number <= (processes[i] ?? 1); number++) {
        controller.apply({ kind: 'add-node', node: processOf(name, number) });
        settle(controller);
      }
    }
    const { nodes: all, groups } = controller.machine.map;
    const leaders = groups.slice(1).map(({ replicas }) => replicas[0]?.node);
    expect(leaders.toSorted()).toEqual(all.map(({ name }) => name).toSorted());
  },
);

test('[C14] no host gets two replicas of a group, whichever nodes and hosts come and go in the middle of changes', async () => {
  const processes = fc.array(fc.integer({ min: 1, max: 3 }), { minLength: 1, maxLength: 5 });
  const event = fc.record({
    kind: fc.constantFrom(
      'process',
      'host',
      'drain',
      'undrain',
      'die',
      'lose-host',
      'live',
      'grow',
    ),
    which: fc.nat(20),
    settles: fc.boolean(),
  });
  await fc.assert(
    fc.property(processes, fc.array(event, { maxLength: 10 }), async (first, events) => {
      const controller = await formedOn(first);
      let dead: NodeName[] = [];
      for (const [i, { kind, which, settles }] of events.entries()) {
        const { nodes: all, groups } = controller.machine.map;
        const { name, host = name } = all[which % all.length] as NodeRecord;
        const add = (node: NodeRecord) => controller.apply({ kind: 'add-node', node });
        if (kind === 'process') add(processOf(host, 10 + i));
        if (kind === 'host') add(processOf(`new${i}`, 1));
        if (kind === 'drain') controller.apply({ kind: 'drain-node', node: name });
        if (kind === 'undrain') controller.apply({ kind: 'undrain-node', node: name });
        if (kind === 'grow')
          controller.apply({ kind: 'add-group', upTo: groups.length, down: dead });
        if (kind === 'die') dead = [name];
        if (kind === 'lose-host')
          dead = all.filter((one) => (one.host ?? one.name) === host).map((one) => one.name);
        if (kind === 'live') dead = [];
        if (settles) settle(controller, dead);
        else step(controller, dead);
      }
      const map = settle(controller);
      const wanted = Math.min(3, countHosts(map.nodes.filter(({ draining }) => !draining)));
      for (const hosts of hostsOfGroups(map)) expect(hosts).toHaveLength(wanted);
      for (const { name, draining } of map.nodes)
        if (draining) expect(replicasOn(map, name)).toBe(0);
    }),
    { numRuns: 100 },
  );
});

test('[C14] the replicas of a dead host wait for a third host, and those of a dead process move within its host', async () => {
  const controller = await formedOn([2, 2, 2]);
  const before = settle(controller);
  expect(settle(controller, ['n3', 'n3.2']).groups).toEqual(before.groups);
  expect(replicasOn(settle(controller, ['n3']), 'n3.2')).toBe(before.groups.length);
  controller.apply({ kind: 'add-node', node: processOf('n4', 1) });
  for (const hosts of hostsOfGroups(settle(controller, ['n3', 'n3.2'])))
    expect(hosts.toSorted()).toEqual(['n1', 'n2', 'n4']);
});

test('[C14] commands cannot put two replicas on one host', async () => {
  const controller = await formedOn([2, 2, 2]);
  const reason = (id: number) => `group ${id} can have one replica on the host n1, not two`;
  expect(controller.apply({ kind: 'join', groups: [{ id: 9, nodes: ['n1', 'n1.2'] }] })).toEqual({
    kind: 'refused',
    reason: reason(9),
  });
  expect(controller.apply({ kind: 'move-replica', group: 1, from: 'n2', to: 'n1.2' })).toEqual({
    kind: 'refused',
    reason: reason(1),
  });
});

test('drain, undrain and remove take a host, its first node, or a further one', async () => {
  const controller = await formedOn([3, 2, 2, 2]);
  settle(controller);
  const draining = () =>
    controller.machine.map.nodes.flatMap((one) => (one.draining ? one.name : []));
  for (const [node, meant] of [
    ['n1.1', ['n1']],
    ['n1.3', ['n1.3']],
    ['n1', ['n1', 'n1.2', 'n1.3']],
  ] as const) {
    controller.apply({ kind: 'drain-node', node });
    expect(draining()).toEqual(meant);
    controller.apply({ kind: 'undrain-node', node });
    expect(draining()).toEqual([]);
  }
  controller.apply({ kind: 'drain-node', node: 'n1.1' });
  settle(controller);
  expect(controller.apply({ kind: 'remove-node', node: 'n1' })).toMatchObject({
    reason: expect.stringMatching(/^host n1 holds replicas/),
  });
  for (let times = 0; times < 2; times++)
    expect(controller.apply({ kind: 'remove-node', node: 'n1.1' })).toEqual({ kind: 'done' });
  controller.apply({ kind: 'drain-node', node: 'n1' });
  settle(controller);
  expect(controller.apply({ kind: 'remove-node', node: 'n1' })).toEqual({ kind: 'done' });
  expect(controller.machine.map.removed.map(({ name }) => name)).toEqual(['n1', 'n1.2', 'n1.3']);

  const alone = await formedOn([2]);
  expect(alone.apply({ kind: 'drain-node', node: 'n1' })).toMatchObject({ kind: 'refused' });
});

test('[V3] the port of a process is changed and removed in the map, but only from level 7 on', async () => {
  for (const [level, expected] of [
    [6, [undefined, undefined, undefined]],
    [7, ['a:81', 'a:82', undefined]],
  ] as const) {
    const controller = await formedOn([1], level);
    const [first] = nodes(1) as [NodeRecord];
    const stored = ['a:81', 'a:82', undefined].map((processHttp) => {
      controller.apply({ kind: 'add-node', node: { ...first, processHttp } });
      return controller.machine.map.nodes[0]?.processHttp;
    });
    expect(stored).toEqual(expected);
  }
});

test('[V3] below level 4, the controller knows no hosts', async () => {
  const controller = await formedOn([2, 2, 2], 3);
  expect(controller.machine.map.nodes).toHaveLength(3);
  expect(controller.apply({ kind: 'drain-node', node: 'n1.1' })).toMatchObject({ kind: 'refused' });
});
