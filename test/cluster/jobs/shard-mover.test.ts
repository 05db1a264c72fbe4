import { expect, test } from 'vitest';
import { NEVER } from '../../../src/base/ports/index.ts';
import {
  type JobContext,
  type LedGroup,
  type LocalNode,
  ShardMover,
} from '../../../src/cluster/jobs/index.ts';
import type { ControllerCommand } from '../../../src/state/controller/index.ts';
import {
  decodeCommand,
  type GroupReply,
  type GroupRequest,
} from '../../../src/state/store/index.ts';
import { waitingClock } from '../../support/waiting-clock.ts';
import { drain } from '../../support/world.ts';
import { mapOf, tableOf } from '../router/fake-cluster.ts';
import { runnerOn } from './runner.ts';

test('[K1] a group takes over the changes for indexes once, then tells the controller until it listens', async () => {
  const [record] = tableOf(1).shards;
  if (!record) throw new Error('a shard');
  const moving = { ...record, group: 1, movingTo: 2 };
  let tables = [tableOf(1, { shards: [moving] })];
  const happened: string[] = [];
  const group = {
    id: 2,
    level: 2,
    commandBytesMax: 1_000_000,
    shard: () => ({ id: record.id, epoch: record.epoch + 1, state: 'serving' }),
    propose: async (command: Uint8Array) => {
      happened.push(decodeCommand(command).command.kind);
      return true;
    },
  } as never as LedGroup;
  const change = (id: number) => ({ id: Uint8Array.of(id), value: new Uint8Array(1) });
  const askLeader = async (request: GroupRequest): Promise<GroupReply> => {
    if (request.kind !== 'changes') throw new Error(request.kind);
    const after = request.after[0] ?? 0;
    return { kind: 'changes', changes: after < 2 ? [change(after + 1)] : [] };
  };
  const command = async (told: ControllerCommand) => {
    happened.push(told.kind);
    await drain();
    if (happened.length === 5) tables = [];
  };
  const context = {
    client: { askLeader },
    controller: { command },
    buggify: NEVER,
    events: { record: () => {} },
    runner: runnerOn(waitingClock(0).clock).runner,
  } as never as JobContext;
  const node = {
    get map() {
      return mapOf(1, tables);
    },
    led: () => [group],
    clusterClock: { now: () => 7 },
  } as never as LocalNode;
  new ShardMover(node, context).run();
  for (let i = 0; i < 50; i++) await drain();
  expect(happened).toEqual([
    'adopt-changes',
    'adopt-changes',
    'shard-moved',
    'shard-moved',
    'shard-moved',
  ]);
});
