import { expect, test } from 'vitest';
import { ShardRates } from '../../../src/cluster/node/data/shard-rates.ts';
import type { DataReplica } from '../../../src/cluster/node/hosting/replicas.ts';

/** A replica of group 1 whose shard 7 has had so many writes since the last measurement. */
function replicaOf(isCurrent: boolean, sessionTime: number, writes: number): DataReplica {
  const summed = { takeWrites: () => new Map([[7, writes]]) };
  const machine = { summed, sessionTime, shard: () => ({}) };
  return { replica: { group: 1, isCurrent }, machine } as unknown as DataReplica;
}

test('[C1] a follower that is elected knows the load of its shards already', () => {
  const rates = new ShardRates(0);
  for (let now = 5_000; now <= 100_000; now += 5_000)
    rates.measure([replicaOf(false, now, 500)], now);
  rates.measure([replicaOf(true, 105_000, 500)], 105_000);
  expect(rates.ratesOf(1).get(7)).toBeCloseTo(100, 0);
});

test('[C1] the writes with which a follower catches up are no burst', () => {
  const rates = new ShardRates(0);
  rates.measure([replicaOf(false, 1_000_000, 90_000)], 5_000);
  expect(rates.ratesOf(1).size).toBe(0);
  rates.measure([replicaOf(false, 1_600_000, 60_000)], 10_000);
  expect(rates.ratesOf(1).get(7)).toBeLessThanOrEqual(100);
});
