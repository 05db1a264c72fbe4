import { expect, test } from 'vitest';
import type { JobContext, LocalNode } from '../../../src/cluster/jobs/index.ts';
import { ShardSplitter } from '../../../src/cluster/jobs/shards/shard-splitter.ts';
import { THRESHOLDS } from '../../../src/state/controller/index.ts';
import { waitingClock } from '../../support/waiting-clock.ts';
import { drain } from '../../support/world.ts';
import { mapOf, tableOf } from '../router/fake-cluster.ts';
import { runnerOn } from './runner.ts';

test.each([
  ['that the controller has not answered is tried again soon', '2000000000000000', [0, 5, 15, 35]],
  ['of a single partition is not', undefined, [0]],
])('a split %s', async (_, middle, expected) => {
  const { clock, now, pass } = waitingClock(0);
  const table = tableOf(1);
  const shard = {
    id: table.shards[0]?.id,
    bytes: 2 * THRESHOLDS.splitBytes,
    state: 'serving',
    settings: {},
  };
  const triedAt: number[] = [];
  const group = {
    id: 1,
    shards: () => [shard],
    shard: () => shard,
    usedShards: () => [],
    journal: { bytes: 0 },
    perSecond: () => 0,
    inSlices: async () => {
      triedAt.push(now() / 1000);
      return { outcome: middle };
    },
  };
  const node = { map: mapOf(1, [table]), monitor: {}, led: () => [group] } as never as LocalNode;
  const controller = { command: async () => undefined };
  const context = { clock, controller, thresholds: THRESHOLDS, runner: runnerOn(clock).runner };
  const splitter = new ShardSplitter(node, context as never as JobContext);
  for (let seconds = 0; seconds < 60; seconds++) {
    splitter.run();
    await drain();
    pass(1_000);
  }
  expect(triedAt).toEqual(expected);
});

test('[Q3] a shard is split although another group always has a newer one that is due', async () => {
  const { clock, pass } = waitingClock(0);
  const [record] = tableOf(1).shards;
  if (!record) throw new Error('a shard');
  const table = tableOf(1, {
    shards: Array.from({ length: 10 }, (_, i) => ({ ...record, id: i + 1 })),
  });
  const split: number[] = [];
  const groupOf = (id: number, large: number) => {
    const shard = { id: large, bytes: 2 * THRESHOLDS.splitBytes, state: 'serving', settings: {} };
    const shards = split.includes(large) ? [] : [shard];
    return {
      id,
      shards: () => shards,
      shard: (wanted: number) => shards.find((one) => one.id === wanted),
      usedShards: () => [],
      journal: { bytes: 0 },
      perSecond: () => 0,
      inSlices: async () => ({ outcome: '2000000000000000' }),
    };
  };
  const node = {
    map: mapOf(1, [table]),
    monitor: {},
    led: () => [groupOf(1, split.length + 1), groupOf(2, 10)],
  } as never as LocalNode;
  const command = async ({ shard }: { shard: number }) => {
    split.push(shard);
    return { kind: 'done' };
  };
  const context = {
    clock,
    controller: { command },
    thresholds: THRESHOLDS,
    runner: runnerOn(clock).runner,
  };
  const splitter = new ShardSplitter(node, context as never as JobContext);
  for (let runs = 0; runs < 3; runs++) {
    splitter.run();
    await drain();
    pass(2_000);
  }
  expect(split).toEqual([1, 10, 3]);
});
