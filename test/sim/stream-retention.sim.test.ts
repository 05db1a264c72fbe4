import { describe, expect, test } from 'vitest';
import { nodeMetrics } from '../../src/server/http/index.ts';
import { exposition } from '../../src/server/http/metrics/metric.ts';
import { differences } from '../../src/sim/check/contents.ts';
import type { World, WorldOptions } from '../../src/sim/index.ts';
import { journalBytesOn, StreamApi } from '../support/streams.ts';
import { formedWorld, nodeOf } from '../support/world.ts';

const TableName = 'tab';
const MIB = 1024 * 1024;
const HOUR = 60 * 60_000;

describe('records are deleted', () => {
  const journalBytes = (world: World) =>
    world.machines.map(({ name }) => journalBytesOn(world, name));
  const warnings = (world: World) =>
    world.machines
      .flatMap(({ notices }) => notices)
      .filter((text) => text.includes('stream records'));

  async function retentionSeconds(world: World): Promise<number> {
    const text = await exposition(nodeMetrics(nodeOf(world, 'n1')));
    return Number(/^flotilla_stream_retention_seconds\{group="1"\} (.+)$/m.exec(text)?.[1]);
  }

  async function oneGroup(options: Partial<WorldOptions> = {}) {
    const world = await formedWorld(1, { groups: 1, ...options });
    const api = new StreamApi(world);
    const arn = await api.create(TableName);
    const [shard] = await api.shards(arn);
    const iterator = (ShardIteratorType: string, SequenceNumber?: string) =>
      api.call('GetShardIterator', {
        StreamArn: arn,
        ShardId: shard?.ShardId,
        ShardIteratorType,
        SequenceNumber,
      });
    return { world, api, arn, iterator };
  }

  test('[Y5] after 24 hours, which one wrong clock does not shorten, and a disabled stream goes with them', async () => {
    const { world, api, arn, iterator } = await oneGroup();
    const pass = async (hours: number, machines = world.machines) => {
      for (const machine of machines) machine.wallErrorMs += hours * HOUR;
      // The nodes believe a jump after a minute.
      await world.run(130_000);
    };
    await api.put(TableName, 'old');
    const leader = world.machines.filter((machine) => machine === world.leader(1));
    await pass(48, leader);
    await api.put(TableName, 'old too');
    await pass(-48, leader);
    await pass(23);
    await api.put(TableName, 'new');
    const all = await api.records(arn);
    expect(all).toHaveLength(3);
    await pass(2);
    const [first, second] = all.map(({ dynamodb }) => dynamodb.SequenceNumber);
    expect(await iterator('AFTER_SEQUENCE_NUMBER', first)).toBe('TrimmedDataAccessException');
    for (const found of [
      await iterator('AFTER_SEQUENCE_NUMBER', second),
      await iterator('TRIM_HORIZON'),
    ])
      expect((await api.ok('GetRecords', found)).Records).toEqual(all.slice(2));
    expect([await retentionSeconds(world), warnings(world)]).toEqual([86_400, []]);
    await api.ok('DeleteTable', { TableName });
    await pass(23);
    expect([(await api.describe(arn)).StreamStatus, journalBytes(world)]).toEqual([
      'DISABLED',
      [0, 0, 0],
    ]);
    await pass(1);
    expect(await api.call('DescribeStream', { StreamArn: arn })).toBe('ResourceNotFoundException');
    expect(nodeOf(world, 'n1').replicas.data(1)?.machine.journal.isEmpty).toBe(true);
    expect(differences(world)).toEqual([]);
  });

  const LARGE = { limits: { logSegmentBytes: 8 * MIB, memtableBytes: MIB } };
  const large = (i: number) => `${i} `.padEnd(400 * 1024 - 10, 'x');

  test('[Y5] early beyond the budget, with a warning, and those of the largest stream first', async () => {
    const { world, api, iterator } = await oneGroup({
      ...LARGE,
      thresholds: { journalBytes: 4 * MIB },
    });
    const quiet = await api.create('quiet');
    await api.put('quiet', 'a');
    const late = await iterator('LATEST');
    let current = late.ShardIterator;
    await api.put(TableName, 'a', large(-1));
    await world.run(2_000);
    for (let i = 0; i < 16; i++) {
      const page = await api.ok('GetRecords', { ShardIterator: current });
      expect(page.Records).toHaveLength(1);
      current = page.NextShardIterator;
      await api.put(TableName, 'a', large(i));
      await world.run(i < 3 ? 1_000 : 40);
    }
    await world.run(2_100);
    for (const bytes of journalBytes(world))
      expect(bytes).toSatisfy((n: number) => n > 3 * MIB && n <= 4 * MIB);
    expect(await api.call('GetRecords', late)).toBe('TrimmedDataAccessException');
    expect(await api.records(quiet)).toHaveLength(1);
    expect(await retentionSeconds(world)).toBeLessThan(10);
    expect(warnings(world)).toEqual([expect.stringContaining('(--stream-size)')]);
    expect(differences(world)).toEqual([]);
  });
});
