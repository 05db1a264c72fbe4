import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  type ClusterMap,
  type ControllerCommand,
  ControllerMachine,
  encodeControllerCommand,
  type NodeName,
  nextSteps,
  type Step,
} from '../../../src/state/controller/index.ts';
import { ruleLevel } from '../../../src/state/rules/index.ts';

/** The maximum number of rounds until there are no more steps. */
const ROUNDS_MAX = 60;

/** A controller with groups that do what it wants. */
class Cluster {
  readonly machine = new ControllerMachine();
  #dead: readonly NodeName[] = [];

  constructor(zones: readonly string[], groups?: number) {
    const nodes = zones.map((zone, i) => nodeOf(i + 1, zone));
    this.apply({ kind: 'form', clusterId: 'aa', nodes, ...(groups && { groups }) });
  }

  get map(): ClusterMap {
    return this.machine.map;
  }

  apply(command: ControllerCommand): void {
    this.machine.apply(encodeControllerCommand(command));
  }

  /** Takes all steps until there are no more, and returns them. */
  settle(dead: readonly NodeName[] = this.#dead): Step[] {
    this.#dead = dead;
    const all: Step[] = [];
    for (let round = 0; round < ROUNDS_MAX; round++) {
      const steps = nextSteps(this.map, { down: [], dead });
      if (steps.length === 0) return all;
      expect(steps).toEqual(nextSteps(this.map, { down: [], dead }));
      all.push(...steps);
      const { number } = this.map;
      this.apply({ kind: 'place', down: [], dead });
      expect(this.map.number).toBe(number + 1);
      for (const { id, replicas, plan, changing } of this.map.groups) {
        expectApart(replicas.map(({ node }) => node));
        const ids = replicas.map(({ replica }) => replica);
        if (changing) this.apply({ kind: 'members-settled', group: id, plan, replicas: ids });
      }
    }
    throw new Error(`no end of ${JSON.stringify(all.slice(-6))}`);
  }

  loads(): Map<NodeName, number> {
    return loadsOf(this.map);
  }
}

test('[C15] the nodes of the preferred zone share the leaders, whichever nodes join, are drained or die', async () => {
  const zone = fc.constantFrom('a', 'b', 'c');
  const zones = fc.array(zone, { minLength: 3, maxLength: 10 });
  const changes = fc.array(fc.tuple(fc.constantFrom('add', 'host', 'drain', 'die'), zone), {
    maxLength: 4,
  });
  const property = fc.property(zones, changes, (first, steps) => {
    const cluster = new Cluster(first);
    const incarnations = cluster.map.nodes.map(({ incarnation }) => incarnation);
    cluster.apply({ kind: 'raise-level', level: 5, incarnations });
    cluster.apply({ kind: 'prefer-zone', zone: first[1] ?? null });
    cluster.settle();
    for (const [i, [kind, its]] of steps.entries()) {
      const { name } = nodeOf(1 + i);
      if (kind === 'add') cluster.apply({ kind: 'add-node', node: nodeOf(20 + i, its) });
      if (kind === 'host')
        cluster.apply({
          kind: 'add-node',
          node: { ...nodeOf(20 + i, first[1]), host: nodeOf(2).name },
        });
      if (kind === 'drain') cluster.apply({ kind: 'drain-node', node: name });
      cluster.settle(kind === 'die' ? [name] : []);
    }
    cluster.settle([]);
    const { nodes, groups } = cluster.map;
    const preferred = nodes
      .filter((one) => one.zone === first[1] && !one.draining)
      .map(({ name }) => name);
    const leads = (name?: NodeName) =>
      groups.filter(({ id, replicas }) => id > 0 && replicas[0]?.node === name).length;
    for (const { id, replicas } of groups) {
      const inZone = replicas.map(({ node }) => node).filter((node) => preferred.includes(node));
      if (inZone.length > 0) expect(inZone[0]).toBe(replicas[0]?.node);
      if (id > 0)
        for (const other of inZone) expect(leads(inZone[0]) - leads(other)).toBeLessThan(2);
    }
  });
  await fc.assert(property, { numRuns: 40 });
});

test('[C5] the leaders are spread evenly after a growth, also between nodes that share no group', () => {
  const spreadAt = (level: number, [first, groups, more]: readonly [number, number, number]) => {
    const cluster = new Cluster(Array(first).fill(''), groups);
    const incarnations = cluster.map.nodes.map(({ incarnation }) => incarnation);
    cluster.apply({ kind: 'raise-level', level, incarnations });
    for (let i = 1; i <= more; i++) cluster.apply({ kind: 'add-node', node: nodeOf(first + i) });
    cluster.settle();
    const leaders = cluster.map.groups.slice(1).map(({ replicas }) => replicas[0]?.node);
    return spreadOf(
      cluster.map.nodes.map(({ name }) => leaders.filter((node) => node === name).length),
    );
  };
  const growths = [3, 4, 5].flatMap((first) =>
    [3, 6, 8].flatMap((groups) => [1, 2, 3, 4].map((more) => [first, groups, more] as const)),
  );
  const unevenAt = (level: number) => growths.filter((growth) => spreadAt(level, growth) > 1);
  expect(unevenAt(ruleLevel('leader-chains'))).toEqual([]);
  expect(unevenAt(ruleLevel('leader-chains') - 1)).not.toEqual([]);
});

function nodeOf(number: number, zone = '') {
  const name = `n${number}`;
  return { name, incarnation: `i${number}`, http: `${name}:80`, peer: `${name}:70`, zone };
}

function loadsOf({ nodes, groups }: ClusterMap): Map<NodeName, number> {
  const on = (name: NodeName) =>
    groups.filter(({ replicas }) => replicas.some(({ node }) => node === name)).length;
  return new Map(nodes.map(({ name }) => [name, on(name)]));
}

function expectApart(nodes: readonly NodeName[]): void {
  expect(new Set(nodes).size).toBe(nodes.length);
}

function spreadOf(counts: readonly number[]): number {
  return Math.max(...counts) - Math.min(...counts);
}

const zones = fc.array(fc.constantFrom('a', 'b', 'c', 'd'), { minLength: 1, maxLength: 7 });
const troubles = fc.array(
  fc.record({
    kind: fc.constantFrom('add', 'drain', 'die', 'live'),
    which: fc.nat(20),
    zone: fc.constantFrom('a', 'b', 'c', 'd'),
  }),
  { maxLength: 8 },
);

describe('the steps of the placement', () => {
  test('[C5] a cluster that has just been formed needs none', () => {
    for (let count = 1; count < 9; count++) {
      expect(new Cluster(Array(count).fill('')).settle()).toEqual([]);
    }
  });

  test('[C5] end with replicas on different nodes and zones, evenly, whatever comes and goes', async () => {
    await fc.assert(
      fc.property(zones, troubles, (first, events) => {
        const cluster = new Cluster(first);
        cluster.settle();
        let dead: NodeName[] = [];
        let next = first.length + 1;
        for (const { kind, which, zone } of events) {
          const { name } = cluster.map.nodes[which % cluster.map.nodes.length] as { name: string };
          if (kind === 'add') cluster.apply({ kind: 'add-node', node: nodeOf(next++, zone) });
          if (kind === 'drain') cluster.apply({ kind: 'drain-node', node: name });
          // Only one node dies at a time, or its groups would lose their majority.
          if (kind === 'die') dead = [name];
          if (kind === 'live') dead = [];
          cluster.settle(dead);
        }
        cluster.settle([]);
        const { nodes, groups } = cluster.map;
        const takers = nodes.filter(({ draining }) => !draining);
        const zoneOf = new Map(nodes.map((node) => [node.name, node.zone]));
        const zoneCount = new Set(takers.map(({ zone }) => zone)).size;
        const size = Math.min(3, takers.length);
        for (const { replicas } of groups) {
          expect(replicas).toHaveLength(size);
          for (const { node } of replicas)
            expect(takers.some(({ name }) => name === node)).toBe(true);
          const used = new Set(replicas.map(({ node }) => zoneOf.get(node)));
          expect(used.size).toBe(Math.min(size, zoneCount));
        }
        expect(groups).toHaveLength(1 + takers.length);
        if (zoneCount === 1) {
          const counts = takers.map(({ name }) => cluster.loads().get(name) ?? 0);
          expect(spreadOf(counts)).toBeLessThanOrEqual(1);
        }
      }),
      { numRuns: 150 },
    );
  });

  test('[C5] a node that joins gets its share with the fewest moves, all of them to it, and leads its group', () => {
    for (let count = 3; count < 12; count++) {
      const cluster = new Cluster(Array(count).fill(''));
      const name = `n${count + 1}`;
      cluster.apply({ kind: 'add-node', node: nodeOf(count + 1) });
      const moves = cluster.settle().filter(({ kind }) => kind === 'replace');
      const counts = [...cluster.loads().values()];
      expect(spreadOf(counts)).toBeLessThanOrEqual(1);
      // The node's own group exists from the start.
      expect(moves).toHaveLength((cluster.loads().get(name) ?? 0) - 1);
      expect(moves.every((move) => 'to' in move && move.to === name)).toBe(true);
      const leaders = cluster.map.groups.slice(1).map(({ replicas }) => replicas[0]?.node);
      expect(new Set(leaders).size).toBe(count + 1);
    }
  });

  test('[C5] no step is for a group that has lost its majority, nor puts anything on a node that is away', () => {
    const cluster = new Cluster(Array(5).fill(''));
    const steps = nextSteps(cluster.map, { down: [], dead: ['n1', 'n2'] });
    const asked = steps.flatMap((step) => (step.kind === 'replace' ? [step.group] : []));
    for (const { id, replicas } of cluster.map.groups) {
      const lost = replicas.filter(({ node }) => node === 'n1' || node === 'n2').length;
      if (lost > 0) expect(asked.includes(id)).toBe(lost === 1);
    }
    cluster.apply({ kind: 'add-node', node: nodeOf(6) });
    expect(nextSteps(cluster.map, { down: ['n6'], dead: [] })).toEqual([]);
  });

  test('[C5] a replica whose node dies on its way in is sent elsewhere', () => {
    const cluster = new Cluster(Array(5).fill(''));
    cluster.apply({ kind: 'move-replica', group: 1, from: 'n1', to: 'n4' });
    cluster.apply({ kind: 'place', down: [], dead: ['n4'] });
    const group = cluster.map.groups.find(({ id }) => id === 1);
    expect(group?.replicas.map(({ node }) => node)).toEqual(['n5', 'n2', 'n3']);
    expect(group?.leaving.map(({ node }) => node)).toEqual(['n1', 'n4']);
  });

  // Worlds 4210 and 6925: a node that ended at every start was being drained, and two groups waited for their new replicas on it.
  test('[C5] [F26] a replica on its way to a node that is dead or to be emptied is sent elsewhere, or back where there is nobody else', () => {
    for (const end of ['dies', 'is drained']) {
      const cluster = new Cluster(Array(4).fill(''));
      const group = () => cluster.map.groups.find(({ id }) => id === 1);
      const placed = () => group()?.replicas.map(({ replica, node }) => [replica, node]);
      const before = placed();
      cluster.apply({ kind: 'move-replica', group: 1, from: 'n2', to: 'n4' });
      const arriving = placed()?.find(([, node]) => node === 'n4')?.[0];
      if (end === 'is drained') cluster.apply({ kind: 'drain-node', node: 'n4' });
      cluster.apply({ kind: 'place', down: [], dead: end === 'dies' ? ['n4'] : [] });
      expect(placed()).toEqual(before);
      expect(group()).toMatchObject({
        plan: 2,
        changing: true,
        leaving: [expect.objectContaining({ replica: arriving, node: 'n4' })],
      });
      const replicas = before?.map(([replica]) => replica as number) ?? [];
      cluster.apply({ kind: 'members-settled', group: 1, plan: 2, replicas });
      expect(group()).toMatchObject({ changing: false, leaving: [] });
    }
  });

  // World 2827: the replica that was to stay had been removed from the group already. It was in quarantine, then it was lost, and
  // the change never ended.
  test('[C5] [L2] a replica that comes in again for one that is to go begins anew, or is sent elsewhere, too', () => {
    const cluster = new Cluster(Array(4).fill(''));
    const group = () => cluster.map.groups.find(({ id }) => id === 1);
    const back = group()?.replicas.find(({ node }) => node === 'n2')?.replica as number;
    cluster.apply({ kind: 'move-replica', group: 1, from: 'n2', to: 'n4' });
    const arriving = group()?.replicas.find(({ node }) => node === 'n4')?.replica as number;
    cluster.apply({ kind: 'place', down: [], dead: ['n4'] });
    cluster.apply({ kind: 'renew-replicas', replicas: [{ group: 1, replica: back }] });
    const fresh = group()?.replicas.find(({ node }) => node === 'n2')?.replica as number;
    expect(fresh).toBeGreaterThan(arriving);
    expect(group()).toMatchObject({ plan: 3, changing: true });

    const other = new Cluster(Array(5).fill(''));
    other.apply({ kind: 'move-replica', group: 1, from: 'n2', to: 'n4' });
    other.apply({ kind: 'place', down: ['n5'], dead: ['n4'] });
    other.apply({ kind: 'place', down: [], dead: ['n2'] });
    const now = other.map.groups.find(({ id }) => id === 1);
    expect(now?.replicas.map(({ node }) => node)).toEqual(['n1', 'n5', 'n3']);
    expect(now?.leaving.map(({ node }) => node)).toEqual(['n4', 'n2']);
  });

  test('[C5] [V3] from level 4 on a move is redirected if its source would get a replica back, and that source may then die', () => {
    for (const level of [3, 4]) {
      const cluster = new Cluster(Array(4).fill(''));
      const incarnations = cluster.map.nodes.map(({ incarnation }) => incarnation);
      for (let next = 2; next <= level; next++)
        cluster.apply({ kind: 'raise-level', level: next, incarnations });
      const nodesOf = (list: 'replicas' | 'leaving') =>
        cluster.map.groups.find(({ id }) => id === 1)?.[list].map(({ node }) => node);
      cluster.apply({ kind: 'move-replica', group: 1, from: 'n2', to: 'n4' });
      cluster.apply({ kind: 'drain-node', node: 'n3' });
      cluster.apply({ kind: 'place', down: [], dead: [] });
      expect(nodesOf('leaving')).toEqual([level === 4 ? 'n3' : 'n2']);
      if (level === 3) continue;
      expect(nodesOf('replicas')).toEqual(['n1', 'n4', 'n2']);
      // The group may have removed the replica on n2 already, and would wait for it.
      cluster.apply({ kind: 'add-node', node: nodeOf(5) });
      cluster.apply({ kind: 'place', down: [], dead: ['n2'] });
      expect(nodesOf('replicas')).toEqual(['n1', 'n4', 'n5']);
    }
  });

  test('[L2] [R7] a replica in quarantine begins anew on its node, one change after the other', () => {
    const cluster = new Cluster(Array(4).fill(''));
    const group = () => cluster.map.groups.find(({ id }) => id === 1);
    const placed = () => group()?.replicas.map(({ replica, node }) => [replica, node]);
    const renew = (...replicas: number[]) =>
      cluster.apply({
        kind: 'renew-replicas',
        replicas: replicas.map((replica) => ({ group: 1, replica })),
      });
    const [[first = 0] = [], ...others] = placed() ?? [];
    const fresh = cluster.map.groups.reduce((sum, { replicas }) => sum + replicas.length, 0) + 1;
    renew(first as number);
    expect(placed()).toEqual([[fresh, 'n1'], ...others]);
    expect(group()).toMatchObject({ plan: 1, changing: true, leaving: [] });
    // The request is repeated for a replica that no longer exists, and made for another one.
    const { map } = cluster;
    renew(first as number, others[0]?.[0] as number);
    expect(cluster.map).toBe(map);
    renew(fresh);
    expect(placed()).toEqual([[fresh + 1, 'n1'], ...others]);
    expect(group()).toMatchObject({ plan: 2, changing: true });
    cluster.apply({ kind: 'place', down: [], dead: ['n1'] });
    expect(placed()?.map(([, node]) => node)).toEqual(['n4', 'n2', 'n3']);
    // World 732 of five nodes: the group had two replicas on the node by then, and the node confused them.
    expect(group()?.leaving.map(({ replica }) => replica)).toEqual([fresh + 1]);
  });
});
