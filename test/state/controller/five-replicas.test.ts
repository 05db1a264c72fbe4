import * as fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import {
  type ClusterMap,
  type ControllerCommand,
  ControllerMachine,
  encodeControllerCommand,
  hostsIn,
  nextSteps,
  type ReplicationFactor,
  type Step,
} from '../../../src/state/controller/index.ts';
import { PlacementModel } from '../../../src/state/controller/placement/placement-model.ts';
import { ruleLevel } from '../../../src/state/rules/index.ts';

const ROUNDS_MAX = 200;
const NONE = { down: [], dead: [] };

type Troubles = Parameters<typeof nextSteps>[1];

function nodeOf(number: number, zone = '') {
  const name = `n${number}`;
  return { name, incarnation: `i${number}`, http: `${name}:80`, peer: `${name}:70`, zone };
}

/** A controller with groups that do what it wants. */
class Cluster {
  readonly machine = new ControllerMachine();

  /** Each letter is the zone of a node. */
  constructor(zones: string, more: { groups?: number; replicas?: ReplicationFactor } = {}) {
    const nodes = [...zones].map((zone, i) => nodeOf(i + 1, zone));
    this.apply({ kind: 'form', clusterId: 'aa', nodes, ...more });
    const incarnations = nodes.map(({ incarnation }) => incarnation);
    this.apply({ kind: 'raise-level', level: ruleLevel('five-replicas'), incarnations });
  }

  get map(): ClusterMap {
    return this.machine.map;
  }

  get sizes(): number[] {
    return [...new Set(this.map.groups.map(({ replicas }) => replicas.length))];
  }

  /** The different distributions of a group over the zones, such as 221. */
  get spreads(): string[] {
    const zones = new Map(this.map.nodes.map(({ name, zone }) => [name, zone]));
    const spreads = this.map.groups.map(({ replicas }) => {
      const own = replicas.map(({ node }) => zones.get(node));
      const counts = [...new Set(own)].map((zone) => own.filter((one) => one === zone).length);
      return counts.sort().reverse().join('');
    });
    return [...new Set(spreads)];
  }

  apply(command: ControllerCommand): void {
    this.machine.apply(encodeControllerCommand(command));
  }

  set(replicas: ReplicationFactor): this {
    this.apply({ kind: 'set-replicas', replicas });
    return this;
  }

  plan(troubles: Troubles = NONE): readonly Step[] {
    const steps = nextSteps(this.map, troubles);
    this.apply({ kind: 'place', ...troubles });
    const host = hostsIn(this.map.nodes);
    for (const { replicas } of this.map.groups)
      expect(new Set(replicas.map(({ node }) => host(node))).size).toBe(replicas.length);
    return steps;
  }

  /** Takes all steps until there are no more, and returns them. */
  settle(troubles: Troubles = NONE): Step[] {
    const all: Step[] = [];
    for (let round = 0; round < ROUNDS_MAX; round++) {
      for (const { id, replicas, plan, changing } of this.map.groups) {
        const ids = replicas.map(({ replica }) => replica);
        if (changing) this.apply({ kind: 'members-settled', group: id, plan, replicas: ids });
      }
      const steps = this.plan(troubles);
      if (steps.length === 0) return all;
      all.push(...steps);
    }
    throw new Error(`no end of ${JSON.stringify(all.slice(-6))}`);
  }
}

test.each([
  ['aaaaa', '5', '3'],
  ['aaaa', '4', '3'],
  ['aabbc', '221', '111'],
  ['aaabbbccc', '221', '111'],
  ['aaaaabc', '311', '111'],
  ['aaabbb', '32', '21'],
  ['abcdeabcde', '11111', '111'],
])('[C16] in the zones %s, five replicas lie as %s and three as %s', (zones, five, three) => {
  const formed = new Cluster(zones, { replicas: 5 });
  formed.settle();
  expect(formed.spreads).toEqual([five]);
  const cluster = new Cluster(zones);
  cluster.settle();
  // No group passes through another number, or another distribution.
  for (const [replicas, spread] of [
    [5, five],
    [3, three],
  ] as const) {
    const resized = cluster
      .set(replicas)
      .settle()
      .filter(({ kind }) => kind === 'resize');
    expect(resized).toHaveLength(cluster.map.groups.length);
    expect(cluster.spreads).toEqual([spread]);
  }
});

test('[C16] groups end with the chosen number, evenly and led in the preferred zone, whatever happens meanwhile', async () => {
  const zone = fc.constantFrom(...'abc');
  const kinds = fc.constantFrom('three', 'five', 'add', 'process', 'drain', 'undrain', 'die');
  const changes = fc.array(fc.tuple(kinds, zone, fc.nat(5), fc.boolean()), { maxLength: 8 });
  const property = fc.property(
    fc.array(zone, { minLength: 3, maxLength: 8 }),
    changes,
    (first, steps) => {
      const cluster = new Cluster(first.join('')).set(5);
      cluster.apply({ kind: 'prefer-zone', zone: first[0] ?? null });
      for (const [i, [kind, its, which, isFinished]] of steps.entries()) {
        const { name, zone: own } = nodeOf(1 + (which % first.length), first[which % first.length]);
        if (kind === 'three' || kind === 'five') cluster.set(kind === 'five' ? 5 : 3);
        if (kind === 'add') cluster.apply({ kind: 'add-node', node: nodeOf(20 + i, its) });
        if (kind === 'process')
          cluster.apply({ kind: 'add-node', node: { ...nodeOf(20 + i, own), host: name } });
        if (kind === 'drain' || kind === 'undrain')
          cluster.apply({ kind: `${kind}-node`, node: name });
        const dead = kind === 'die' ? [name] : [];
        cluster[isFinished ? 'settle' : 'plan']({ down: dead, dead });
      }
      cluster.settle();
      const { nodes, groups, replicationFactor = 0 } = cluster.map;
      const takers = nodes.filter(({ draining }) => !draining);
      const hosts = new Set(takers.map(({ name, host }) => host ?? name)).size;
      expect(cluster.sizes).toEqual([Math.min(replicationFactor, hosts)]);
      const preferred = takers.filter((one) => one.zone === first[0]).map(({ name }) => name);
      for (const { replicas } of groups)
        if (preferred.length > 0) expect(preferred).toContain(replicas[0]?.node);
    },
  );
  await fc.assert(property, { numRuns: 100 });
});

test('[C16] a growth waits for a host that is down, and does without one that is dead', () => {
  const cluster = new Cluster('aaaaa', { groups: 1 }).set(5);
  expect(cluster.plan({ down: ['n5'], dead: [] }).filter(({ kind }) => kind === 'resize')).toEqual(
    [],
  );
  cluster.plan();
  expect(cluster.sizes).toEqual([5]);
  cluster.plan({ down: ['n5'], dead: ['n5'] });
  expect(cluster.map.groups[0]?.replicas.map(({ node }) => node)).toEqual(['n1', 'n2', 'n3', 'n4']);
});

test('[C16] going back to three ends a growth that has not been completed, and copies nothing', () => {
  const cluster = new Cluster('aaaaa');
  cluster.settle();
  const before = cluster.map.groups.map(({ replicas }) =>
    replicas.map(({ replica }) => replica).sort(),
  );
  cluster.set(5).plan();
  cluster.set(3).plan();
  expect(
    cluster.map.groups.map(({ replicas }) => replicas.map(({ replica }) => replica).sort()),
  ).toEqual(before);
});

test('[C16] going back to three also ends a growth in which a new replica was given up', () => {
  const cluster = new Cluster('aaaaa', { groups: 1 });
  cluster.set(5).plan();
  const [, , , waiting, drained] = cluster.map.groups[0]?.replicas ?? [];
  cluster.apply({ kind: 'drain-node', node: drained?.node ?? '' });
  cluster.plan();
  cluster.set(3).plan();
  expect(cluster.map.groups[0]?.leaving).toEqual([drained, waiting]);
});

test.each(['replaced', 'drained'])(
  '[C16] a drain that waits for two nodes which never return ends when these are %s',
  (remedy) => {
    const cluster = new Cluster('aaaaa', { groups: 1, replicas: 5 });
    const dead = ['n1', 'n2'];
    cluster.apply({ kind: 'drain-node', node: 'n3' });
    // The groups do not take this step, since only two of their next four voters work.
    cluster.plan({ down: dead, dead: [] });
    expect(cluster.sizes).toEqual([4]);
    for (const [i, node] of dead.entries()) {
      if (remedy === 'drained') cluster.apply({ kind: 'drain-node', node });
      else cluster.apply({ kind: 'add-node', node: nodeOf(6 + i, 'a') });
      cluster.plan({ down: dead, dead });
    }
    const nodes = cluster.map.groups[0]?.replicas.map(({ node }) => node).sort();
    expect(nodes).toEqual(remedy === 'drained' ? ['n4', 'n5'] : ['n4', 'n5', 'n6', 'n7']);
  },
);

test('[C16] a group that waits for dead replicas replaces them before a second drained one', () => {
  const cluster = new Cluster('aaaaa', { groups: 1, replicas: 5 });
  const dead = ['n3', 'n4'];
  for (const node of ['n1', 'n2']) cluster.apply({ kind: 'drain-node', node });
  cluster.plan({ down: dead, dead: [] });
  cluster.apply({ kind: 'add-node', node: nodeOf(6, 'a') });
  expect(cluster.plan({ down: dead, dead })[0]).toMatchObject({ from: 'n3', to: 'n6' });
});

test('[C16] a growth goes on with other nodes when an old replica and both new ones are dead', () => {
  const cluster = new Cluster('aaaaaaaa', { groups: 1 });
  cluster.set(5).plan();
  const nodesOf = () => cluster.map.groups[0]?.replicas.map(({ node }) => node) ?? [];
  const dead = nodesOf().slice(2);
  for (const _ of dead) cluster.plan({ down: dead, dead });
  expect(nodesOf().filter((node) => !dead.includes(node))).toHaveLength(5);
});

test('[C16] a move to a node that has died ends although another replica is dead, too', () => {
  const cluster = new Cluster('aaaaaa', { groups: 1, replicas: 5 });
  cluster.apply({ kind: 'drain-node', node: 'n1' });
  cluster.plan();
  const dead = ['n2', 'n6'];
  cluster.plan({ down: dead, dead });
  expect(cluster.map.groups[0]?.replicas.map(({ node }) => node)).toEqual(['n3', 'n4', 'n5']);
});

test('[C16] a group that shrinks keeps the replicas that are up', () => {
  const cluster = new Cluster('aabbc', { replicas: 5 }).set(3);
  expect(cluster.plan({ down: ['n1', 'n3', 'n5'], dead: [] })).toEqual([]);
  cluster.plan({ down: ['n1', 'n2'], dead: [] });
  for (const { replicas } of cluster.map.groups)
    expect(replicas.map(({ node }) => node).sort()).toEqual(['n3', 'n4', 'n5']);
});

test('[C16] of two dead nodes, the one that is drained can be removed', () => {
  const cluster = new Cluster('aaaaaa', { replicas: 5 });
  const dead = ['n1', 'n2'];
  cluster.apply({ kind: 'drain-node', node: 'n2' });
  cluster.settle({ down: dead, dead });
  cluster.apply({ kind: 'remove-node', node: 'n2' });
  expect(cluster.map.removed.map(({ name }) => name)).toEqual(['n2']);
});

test('[C16] a group that was given more replicas by hand keeps them until a number is chosen', () => {
  const cluster = new Cluster('aaaaa');
  cluster.apply({ kind: 'join', groups: [{ id: 9, nodes: ['n1', 'n2', 'n3', 'n4'] }] });
  cluster.settle();
  expect(cluster.sizes).toEqual([3, 4]);
  cluster.set(3).settle();
  expect(cluster.sizes).toEqual([3]);
});

test('[C17] a plan searches for no more targets than it has steps, however many groups wait', () => {
  const target = vi.spyOn(PlacementModel.prototype, 'target');
  try {
    const cluster = new Cluster('abc'.repeat(100), { groups: 3_000 }).set(5);
    const steps = nextSteps(cluster.map, NONE);
    expect(steps).toHaveLength(128);
    expect(target.mock.calls.length).toBe(2 * steps.length);
    // No group can be spread better than as 3, 1 and 1.
    const uneven = new Cluster('aaabc', { groups: 3_000, replicas: 5 });
    target.mockClear();
    expect(nextSteps(uneven.map, NONE).filter(({ kind }) => kind !== 'prefer')).toEqual([]);
    expect(target).not.toHaveBeenCalled();
  } finally {
    target.mockRestore();
  }
});
