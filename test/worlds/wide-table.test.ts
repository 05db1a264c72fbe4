import { expect, test } from 'vitest';
import { NEWEST_LEVEL } from '../../src/base/levels/index.ts';
import { ask, mapOf } from '../support/nodes.ts';
import { formedWorld, specOf } from '../support/world.ts';

test('[E9] the flushes of 12 groups with 900 new shards each do not share a turn', async () => {
  const world = await formedWorld(1, { groups: 12, isStrict: true });
  await world.until(() => mapOf(world).level === NEWEST_LEVEL);
  const table = { spec: specOf('wide'), uuid: 'wide', createdAt: 1, shards: 12 * 900 };
  await ask(world, { kind: 'create-table', ...table });
  await world.until(() => mapOf(world).tables[0]?.status === 'ACTIVE');
  await world.run(5_000);
  const replicas = [...(world.machine('n1').node?.replicas.allData() ?? [])];
  expect(replicas.filter(({ replica }) => replica.state.durableIndex > 0)).toHaveLength(12);
  expect(world.checks.violation).toBeUndefined();
});
