import { expect, it } from 'vitest';
import { rebuildState } from '../../../src/state/controller/index.ts';
import { mapOf } from '../../cluster/router/fake-cluster.ts';

it('[C10] a group goes on with the only replica that has its data, although the map has replaced it', () => {
  const map = mapOf(5, []);
  const { state } = rebuildState({
    lost: ['n2', 'n3'],
    controller: { map, nextReplica: 40, nextTable: 1, nextShard: 1, nextGroup: 4 },
    map,
    roster: map,
    confirmed: 0,
    // The map has the replica 10 of group 1 on n1.
    rescued: [{ group: 1, node: 'n1', replica: 7 }],
    gone: [],
    plans: new Map([[1, 3]]),
    lastReplica: 39,
    holdings: [],
    level: map.level,
    now: 0,
  });
  const group = state.map.groups.find(({ id }) => id === 1);
  expect(group).toMatchObject({ replicas: [{ replica: 7, node: 'n1' }], leaving: [] });
  expect(group?.plan).toBeGreaterThan(3);
});
