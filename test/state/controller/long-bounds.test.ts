import { expect, test } from 'vitest';
import { hotKeysOf } from '../../../src/cluster/node/report/vitals.ts';
import { globalIndex } from '../../../src/sim/items.ts';
import {
  ControllerMachine,
  EMPTY_MAP,
  rebalancingMoves,
  THRESHOLDS,
  withDelta,
} from '../../../src/state/controller/index.ts';
import { rebuildTables } from '../../../src/state/controller/rebuild/rebuild-tables.ts';
import { ruleLevel } from '../../../src/state/rules/index.ts';
import { NO_SETTINGS } from '../../../src/state/store/index.ts';
import { specOf } from '../../support/world.ts';
import { formed, type TestController } from './support.ts';

const INDEX = 'orders/by-n';

/** Bounds of the greatest length, within one key of the first shard. */
const boundAt = (i: number) =>
  `0000000000000001000161${'62'.repeat(251)}${i.toString(16).padStart(4, '0')}`;

async function withIndex(level: number): Promise<TestController> {
  const controller = await formed();
  const incarnations = controller.machine.map.nodes.map(({ incarnation }) => incarnation);
  controller.apply({ kind: 'raise-level', level, incarnations });
  const spec = specOf('orders', { globalIndexes: [globalIndex('by-n')] });
  controller.apply({ kind: 'create-table', spec, uuid: 'u', createdAt: 1 });
  for (const name of ['orders', INDEX]) controller.serve(name);
  return controller;
}

function split(controller: TestController, position: number, at?: string) {
  const { id: shard = 0, epoch = 0 } = controller.table(INDEX).shards[position] ?? {};
  const outcome = controller.apply({ kind: 'split-shard', shard, ...(at && { at }) });
  controller.apply({ kind: 'shard-reshaped', shard, epoch });
  return outcome;
}

test('[I12] [V3] a long bound is refused below its level, without being shown', async () => {
  const controller = await withIndex(ruleLevel('divided-keys') - 1);
  expect(split(controller, 0, boundAt(0))).toEqual({
    kind: 'refused',
    reason: `the partition keys of ${INDEX} cannot span shards`,
  });
  expect(JSON.stringify(split(controller, 1, boundAt(0)))).not.toMatch(/\w{17}/);
});

test('[I12] [C17] long bounds survive pages, deltas, a recovery and merges', async () => {
  const controller = await withIndex(ruleLevel('divided-keys'));
  const { machine } = controller;
  const first = machine.map;
  for (let i = 0; i < 150; i++) expect(split(controller, i, boundAt(i)).kind).toBe('done');
  expect(split(controller, 150).kind).toBe('done');
  expect(split(controller, 0).kind).toBe('done');
  expect(controller.table(INDEX).shards[1]?.hashStart).toBe('0000000000000001');
  const [lower, upper] = controller.table(INDEX).shards.slice(70);
  if (!lower || !upper) throw new Error('too few shards');
  controller.apply({ kind: 'merge-shards', shard: lower.id, next: upper.id });
  controller.apply({ kind: 'shard-reshaped', shard: lower.id, epoch: lower.epoch });
  const { map } = machine;
  expect(controller.table(INDEX).shards[70]).toMatchObject({
    hashStart: boundAt(68),
    hashEnd: boundAt(70),
  });

  const restarted = new ControllerMachine();
  restarted.restore(controller.state);
  expect(restarted.map).toEqual(map);
  for (const known of [EMPTY_MAP, first])
    expect(withDelta(known, machine.recent.deltaSince(known, map))).toEqual(map);

  const ids = map.groups.slice(1).map(({ id }) => id);
  const heldBy = (tables: typeof map.tables) =>
    ids.map((group) => ({
      group,
      config: map.number,
      shards: tables.flatMap(({ id: table, shards }) =>
        shards
          .filter((one) => one.group === group)
          .map((one) => ({
            ...one,
            table,
            state: 'serving' as const,
            isMoving: false,
            items: 1,
            settings: NO_SETTINGS,
          })),
      ),
    }));
  const groups = { left: new Set(ids), rescued: new Set<number>(), lasting: ids };
  const survey = { groups, lastKnownTable: 0, isOutdated: false, now: 1 };
  expect(rebuildTables(machine.state, { ...survey, holdings: heldBy(map.tables) })).toMatchObject({
    tables: map.tables,
    findings: [],
  });
  // Without its table, an index would be taken for one.
  const index = controller.table(INDEX);
  const older = { ...machine.state, map: { ...first, tables: [] } };
  expect(rebuildTables(older, { ...survey, holdings: heldBy([index]) })).toMatchObject({
    tables: [],
    findings: [`global index ${index.id}, whose table is lost, is dropped`],
  });
});

test('[C13] a huge shard stays, and does not keep the other groups from being balanced', async () => {
  const controller = await withIndex(ruleLevel('divided-keys'));
  const { shards } = controller;
  const huge = shards.find(({ group }) => group === 1);
  const bytesOf = ({ id, group }: (typeof shards)[number]) =>
    (id === huge?.id ? 1_000 : Number(group === 2)) * THRESHOLDS.splitBytes;
  const weights = new Map(shards.map((one) => [one.id, { bytes: bytesOf(one), perSecond: 0 }]));
  const moved = rebalancingMoves(controller.machine.map, weights, THRESHOLDS).map(({ shard }) =>
    controller.shard(shard),
  );
  expect(moved.map(({ group }) => group)).toContain(2);
  expect(moved).not.toContain(huge);
});

test('[C13] a key that is being divided stays while smaller shards can move, but not beside another one', async () => {
  const controller = await withIndex(ruleLevel('divided-keys'));
  for (const i of [1, 2, 3, 4]) split(controller, i - 1, boundAt(i));
  const ids = controller.table(INDEX).shards.map(({ id }) => id);
  const moved = (sizes: readonly number[]) => {
    const weights = controller.shards.map(({ id }) => {
      const bytes = (sizes[ids.indexOf(id)] ?? 0) * THRESHOLDS.splitBytes;
      return [id, { bytes, perSecond: 0 }] as const;
    });
    const moves = rebalancingMoves(controller.machine.map, new Map(weights), THRESHOLDS);
    return moves.map(({ shard }) => sizes[ids.indexOf(shard)] ?? 0);
  };
  expect(moved([0.75, 0.75, 0.75, 0.75, 10]).filter(Boolean)).toEqual([0.75, 0.75, 0.75, 0.75]);
  expect(moved([10, 10, 10, 10, 10])).toContain(10);
});

test('a hot key that spans shards is shown with the last of them', async () => {
  const controller = await withIndex(ruleLevel('divided-keys'));
  for (const i of [1, 2]) split(controller, i - 1, boundAt(i));
  const { id: table, shards } = controller.table(INDEX);
  const rate = { table, hash: { high: 0, low: 1 }, perSecond: 10_000 };
  expect(hotKeysOf(controller.machine.map, [rate])).toMatchObject([{ shard: shards[2]?.id }]);
});
