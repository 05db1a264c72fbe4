import { expect, test } from 'vitest';
import { ShardRates } from '../../src/node/data/shard-rates.ts';
import type { DataReplica } from '../../src/node/hosting/replicas.ts';

/** A leader of group 1 whose shards 7 and 8 have each had 500 writes since the last measurement. */
const LEADER = {
  replica: { group: 1, isCurrent: true },
  machine: {
    summed: { takeWrites: () => new Map([7, 8].map((shard) => [shard, 500])) },
    shard: () => ({}),
  },
} as unknown as DataReplica;

test('the writes of a restore are no load for the balancer, and later writes are', () => {
  const rates = new ShardRates(0);
  const loadedAt = (now: number) => {
    rates.measure([LEADER], now);
    return [...rates.of(1).keys()].sort();
  };
  rates.ignoreWrites(7);
  expect(loadedAt(5_000)).toEqual([8]);
  // A batch that was proposed before a measurement may be applied after it.
  expect(loadedAt(10_000)).toEqual([8]);
  expect(loadedAt(15_000)).toEqual([7, 8]);
});
