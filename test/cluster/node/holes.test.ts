import { expect, test } from 'vitest';
import { holesIn, missingShards } from '../../../src/cluster/node/report/holes.ts';
import type { ClusterMap } from '../../../src/state/controller/index.ts';
import type { DataMachine } from '../../../src/state/store/index.ts';

const shard = { id: 7, hashStart: '0000000000000000', hashEnd: '', epoch: 3, state: 'serving' };
const table = {
  id: 1,
  status: 'ACTIVE',
  spec: { name: 't' },
  shards: [{ ...shard, group: 4, movingTo: 5, home: 5, parents: [] }],
};
const map = { number: 9, tables: [table] } as unknown as ClusterMap;

// Worlds 334 and 906: the map that a recovery had kept was from before the end of a move.
test.each([
  ['the source has it', { 4: { epoch: 3, state: 'serving' } }, []],
  ['the target has all of it', { 5: { epoch: 4, state: 'serving' } }, []],
  ['the target has a part of it', { 5: { epoch: 4, state: 'receiving' } }, [4]],
  ['neither has it', {}, [4]],
])('[C10] a moving shard is a hole only if no group has all of it: %s', (_, held, holes) => {
  const missing = [4, 5].map((group) => {
    const machine = { config: 9, shard: () => (held as Record<number, unknown>)[group] };
    const shards = missingShards(map, group, machine as unknown as DataMachine);
    return { group, shards: shards ?? expect.unreachable() };
  });
  expect(holesIn(map, missing).map(({ group }) => group)).toEqual(holes);
});

test('[C10] a map that is older than the state of a group cannot tell whether shards are missing', () => {
  const machine = { config: 10, shard: () => undefined };
  expect(missingShards(map, 4, machine as unknown as DataMachine)).toBeUndefined();
});
