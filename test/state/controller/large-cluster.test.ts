import { describe, expect, test } from 'vitest';
import { replicasInLane } from '../../../src/cluster/router/read-lanes.ts';
import {
  coldPairs,
  rebalancingMoves,
  splitWaitMs,
  THRESHOLDS,
} from '../../../src/state/controller/index.ts';
import { specOf } from '../../support/world.ts';
import { formed, type TestController } from './support.ts';

const NODES = 48;

async function atLevel(highest: number): Promise<TestController> {
  const controller = await formed(NODES);
  const incarnations = controller.machine.map.nodes.map(({ incarnation }) => incarnation);
  for (let level = 2; level <= highest; level++) {
    controller.apply({ kind: 'raise-level', level, incarnations });
  }
  return controller;
}

function widthOfNew(controller: TestController, name: string): number {
  controller.create(name);
  controller.serve(name);
  return new Set(controller.table(name).shards.map(({ group }) => group)).size;
}

function weighed({ shards }: TestController, perSecond: number) {
  return new Map(shards.map(({ id }) => [id, { bytes: 0, perSecond }]));
}

describe('in a large cluster', () => {
  test('[V3] a new table has eight shards below level 4', async () => {
    expect(widthOfNew(await atLevel(3), 't')).toBe(8);
  });

  test('the first tables use every node, and stay so until there are many shards', async () => {
    const controller = await atLevel(4);
    const mergeable = () => coldPairs(controller.machine.map, weighed(controller, 0), THRESHOLDS);
    expect(widthOfNew(controller, 'first')).toBe(NODES);
    expect(mergeable()).toEqual([]);
    const widths = Array.from({ length: 33 }, (_, i) => widthOfNew(controller, `t${i}`));
    expect(widths).toEqual([...new Array(31).fill(NODES), 8, 8]);
    expect(mergeable()).toHaveLength(32 * (NODES - 1));
  });

  test('[C1] a narrow table under load splits sooner, and more than eight shards move at a time', async () => {
    const controller = await atLevel(4);
    const waitOf = (name: string) =>
      splitWaitMs(controller.machine.map, controller.table(name).shards[0]?.id ?? 0, THRESHOLDS);
    controller.apply({
      kind: 'create-table',
      spec: specOf('t'),
      uuid: 'u',
      createdAt: 1,
      shards: 8,
    });
    controller.serve('t');
    expect(waitOf('t')).toBe(5_000);
    for (let doublings = 0; doublings < 3; doublings++) {
      for (const { id: shard, epoch } of controller.shards) {
        controller.apply({ kind: 'split-shard', shard });
        controller.apply({ kind: 'shard-reshaped', shard, epoch });
      }
    }
    expect(waitOf('t')).toBe(30_000);
    const moves = rebalancingMoves(controller.machine.map, weighed(controller, 1_000), THRESHOLDS);
    expect(new Set(moves.map(({ to }) => to)).size).toBe(NODES / 2);
  });

  test('each replica serves the reads of a third of the nodes, and with three zones those of its own', async () => {
    const { map } = (await atLevel(4)).machine;
    const readers = new Map<string, number>();
    for (const { name } of map.nodes) {
      for (const [group, node] of replicasInLane(map, name)) {
        readers.set(`${group} ${node}`, 1 + (readers.get(`${group} ${node}`) ?? 0));
      }
    }
    expect(new Set(readers.values())).toEqual(new Set([NODES / 3]));

    const nodes = map.nodes.map((node, i) => ({ ...node, zone: `z${i % 3}` }));
    const inZone = nodes.filter(({ zone }) => zone === 'z1').map(({ name }) => name);
    expect(new Set(replicasInLane({ ...map, nodes }, 'n5').values())).toEqual(new Set(inZone));
  });
});
