import { expect, test } from 'vitest';
import { NEVER } from '../../../src/base/ports/index.ts';
import {
  type JobContext,
  type LedGroup,
  type LocalNode,
  ShardReconciler,
} from '../../../src/cluster/jobs/index.ts';
import type { ControllerClient } from '../../../src/cluster/router/index.ts';
import type { ControllerCommand } from '../../../src/state/controller/index.ts';
import { DataMachine, decodeCommand } from '../../../src/state/store/index.ts';
import { install, putting, TestReplica } from '../../state/store/machine.ts';
import { waitingClock } from '../../support/waiting-clock.ts';
import { drain } from '../../support/world.ts';
import { mapOf, tableOf } from '../router/fake-cluster.ts';
import { runnerOn } from './runner.ts';

const STEP_MS = 10;

async function reconcilerOf(status: 'CREATING' | 'ACTIVE' | 'DELETING', answers = true) {
  const record = tableOf(1).shards[1];
  if (!record) throw new Error('a shard');
  const state = status === 'CREATING' ? ('creating' as const) : ('serving' as const);
  const table = tableOf(1, { status, shards: [{ ...record, state }] });
  const replica = await TestReplica.open();
  const { clock, pass } = waitingClock(0);
  const told: ControllerCommand[] = [];
  const proposed: string[] = [];
  const group: LedGroup = {
    id: record.group,
    commandBytesMax: 1_000_000,
    transactions: () => [],
    verify: async ({ to }) => to,
    perSecond: () => 0,
    isCurrent: () => Promise.resolve(true),
    expiry: replica.machine.expiry,
    journal: replica.machine.journal,
    outbox: new DataMachine().outbox,
    haveResponsesExpired: () => false,
    shards: (of) => replica.machine.shards(of),
    newestSettings: () => 0,
    usedShards: () => [],
    shard: (id) => replica.machine.shard(id),
    query: (query) => replica.machine.query(query, replica.state),
    inSlices: () => Promise.resolve(undefined),
    propose: async (command) => {
      proposed.push(decodeCommand(command).command.kind);
      await drain();
      pass(STEP_MS);
      if (answers) replica.applyBytes(1, command);
      return answers;
    },
  };
  const controller = {
    command: async (command: ControllerCommand) => {
      told.push(command);
    },
  } as never as ControllerClient;
  const { runner, report } = runnerOn(clock);
  const context = { controller, clock, buggify: NEVER, runner } as never as JobContext;
  const node = {
    map: mapOf(1, [table]),
    led: () => [group],
    clusterClock: { now: () => 7 },
  } as never as LocalNode;
  const reconciler = new ShardReconciler(node, context);
  return { reconciler, replica, record, told, proposed, report };
}

async function settled(): Promise<void> {
  for (let i = 0; i < 50; i++) await drain();
}

test('[C3] a new shard is installed once, however often the reconciler runs, and the controller is told', async () => {
  const { reconciler, replica, record, told, proposed } = await reconcilerOf('CREATING');
  reconciler.run();
  reconciler.run();
  await settled();
  expect(proposed).toEqual(['install-shard']);
  expect(replica.machine.shard(record.id)).toMatchObject({
    epoch: 1,
    state: 'serving',
    hashStart: record.hashStart,
  });
  expect(told).toEqual([{ kind: 'shard-serving', shard: record.id, epoch: 1 }]);
  // The map is still the old one: it is told again, and nothing is installed again.
  reconciler.run();
  await settled();
  expect([proposed.length, told.length]).toEqual([1, 2]);
});

test('a command that was lost is tried again at the next run, and nothing is told before', async () => {
  const { reconciler, told, proposed } = await reconcilerOf('CREATING', false);
  reconciler.run();
  await settled();
  reconciler.run();
  await settled();
  expect(proposed).toEqual(['install-shard', 'install-shard']);
  expect(told).toEqual([]);
});

test('[S6] the shard of a deleted table is retired by one command, and the controller is told', async () => {
  const { reconciler, replica, record, told, proposed } = await reconcilerOf('DELETING');
  replica.apply(0, install(record.id, { hashStart: '0000000000000000', hashEnd: '' }));
  replica.apply(1, { ...putting(7, 1, 'k', 'v'), shard: record.id });
  reconciler.run();
  await settled();
  expect(proposed).toEqual(['purge-shard']);
  expect(replica.machine.shard(record.id)?.state).toBe('purging');
  expect(told).toEqual([{ kind: 'shard-gone', shard: record.id, time: 7 }]);
});

test.each([
  [1_200, 1, 3],
  // Five of these are a quarter of a MiB; the last step finds that nothing is left.
  [30, 50_000, 7],
])(
  '[S6] a copy that is left over, with %i items of %i bytes, is purged in %i steps',
  async (items, bytes, steps) => {
    const { reconciler, replica, proposed, report } = await reconcilerOf('ACTIVE');
    const shard = 99;
    replica.apply(0, install(shard, { hashStart: '0000000000000000', hashEnd: '' }));
    for (let i = 1; i <= items; i++)
      replica.apply(1, { ...putting(7, i, `k${i}`, 'v'.repeat(bytes)), shard });
    replica.apply(1, { kind: 'purge-shard', shard, epoch: 1, config: 1, keys: 0 });
    reconciler.run();
    await settled();
    expect(proposed).toEqual(Array.from({ length: steps }, () => 'purge-shard'));
    expect(replica.machine.shard(shard)).toBeUndefined();
    // Between its steps, it has waited for the budget.
    expect(report.bytes).toBeGreaterThan(1_000 * 100);
  },
);

test('what is as it should be needs nothing', async () => {
  const { reconciler, replica, record, told, proposed } = await reconcilerOf('ACTIVE');
  replica.apply(0, install(record.id));
  reconciler.run();
  await settled();
  expect([proposed, told]).toEqual([[], []]);
});
