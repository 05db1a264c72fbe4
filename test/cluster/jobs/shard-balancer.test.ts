import { expect, test } from 'vitest';
import type { JobContext, LocalNode } from '../../../src/cluster/jobs/index.ts';
import { ShardBalancer } from '../../../src/cluster/jobs/shards/shard-balancer.ts';
import { type ControllerCommand, THRESHOLDS } from '../../../src/state/controller/index.ts';
import { waitingClock } from '../../support/waiting-clock.ts';
import { drain } from '../../support/world.ts';
import { mapOf, tableOf } from '../router/fake-cluster.ts';
import { runnerOn } from './runner.ts';

test('[C13] a group whose change of members is stuck holds up the balance of the others only for a while', async () => {
  const { clock, pass } = waitingClock(0);
  const shards = tableOf(1).shards.map((shard) => ({ ...shard, group: 1, home: 1 }));
  const whole = mapOf(1, [tableOf(1, { shards })]);
  const groups = [1, 2, 3].map((id) => ({
    ...whole.groups.at(-1),
    id,
    joined: true,
    changing: id === 2,
  }));
  const weight = { bytes: THRESHOLDS.splitBytes / 2, perSecond: 0 };
  const node = {
    leadsController: true,
    map: { ...whole, groups },
    levelOf: () => 4,
    weights: async () => ({
      groupBytes: [],
      shards: new Map(shards.map(({ id }) => [id, weight])),
    }),
  } as never as LocalNode;
  const commands: ControllerCommand[] = [];
  const controller = { command: async (command: ControllerCommand) => void commands.push(command) };
  const context = { clock, controller, thresholds: THRESHOLDS, runner: runnerOn(clock).runner };
  const balancer = new ShardBalancer(node, context as never as JobContext);
  for (let minutes = 0; minutes <= 10; minutes++) {
    expect(commands).toEqual([]);
    balancer.run();
    await drain();
    pass(60_000);
  }
  const move = { kind: 'move-shard', to: 3 };
  expect(commands).toMatchObject([move, move]);
});

test('[C13] [Q3] shards move although the data grows so fast that each pass adds a group', async () => {
  const { clock, pass } = waitingClock(0);
  const [first] = tableOf(1).shards;
  if (!first) throw new Error('a shard');
  const shards = Array.from({ length: 12 }, (_, i) => ({ ...first, id: i + 1, group: 1, home: 1 }));
  const whole = mapOf(1, [tableOf(1, { shards })]);
  const groups = [1, 2].map((id) => ({ ...whole.groups.at(-1), id, joined: true }));
  const weight = { bytes: THRESHOLDS.splitBytes, perSecond: 0 };
  const node = {
    leadsController: true,
    map: { ...whole, level: 4, groups },
    levelOf: () => 4,
    weights: async () => ({
      groupBytes: [2 * THRESHOLDS.groupBytes],
      shards: new Map(shards.map(({ id }) => [id, weight])),
    }),
  } as never as LocalNode;
  const kinds: string[] = [];
  const command = async ({ kind }: ControllerCommand) => {
    kinds.push(kind);
    return { kind: 'done' };
  };
  const { runner } = runnerOn(clock);
  const context = { clock, controller: { command }, thresholds: THRESHOLDS, runner };
  const balancer = new ShardBalancer(node, context as never as JobContext);
  for (let passes = 0; passes < 2; passes++) {
    balancer.run();
    await drain();
    pass(2_000);
  }
  expect(kinds).toEqual(['add-group', 'add-group', 'move-shard', 'move-shard']);
});
