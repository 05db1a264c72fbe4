import { describe, expect, test } from 'vitest';
import { SEES_ALL } from '../../src/cluster/node/index.ts';
import { checkStatus } from '../../src/server/doctor/index.ts';
import { isEven } from '../../src/sim/check/placement.ts';
import type { World } from '../../src/sim/index.ts';
import { type ClusterMap, isAtRest, withGroupBytes } from '../../src/state/controller/index.ts';
import {
  journalBytesOn,
  STREAM_OFF,
  StreamApi,
  streamOn,
  tableWithKey,
} from '../support/streams.ts';
import { formedWorld, nodeOf } from '../support/world.ts';

const TableName = 'tab';
const KIB = 1024;
const MIB = 1024 * KIB;

async function worldWithStream(groups: number, journalBytes = Number.POSITIVE_INFINITY) {
  const world = await formedWorld(1, {
    groups,
    limits: { logSegmentBytes: 8 * MIB, memtableBytes: MIB, diskReserveBytes: 128 * KIB },
    thresholds: { journalBytes, journalBytesMin: 64 * KIB },
  });
  const api = new StreamApi(world);
  return { world, api, arn: await api.create(TableName) };
}

function notices(world: World, part: string): string[] {
  return world.machines.flatMap(({ notices }) => notices).filter((text) => text.includes(part));
}

/** Replaces one item until that is refused. Returns how often it was written. */
async function writeUntilRefused(world: World, api: StreamApi, table = TableName): Promise<number> {
  for (let i = 0; i < 1_000; i++) {
    const Item = { pk: { S: 'a' }, v: { S: `${i}`.padEnd(10 * KIB) } };
    const response: unknown = await api.call('PutItem', { TableName: table, Item });
    if (response === 'ThrottlingException') return i;
    expect(response).toEqual({});
    await world.run(50);
  }
  throw new Error('no write was refused');
}

async function diskFindings(world: World) {
  const status = await world.settle(nodeOf(world, 'n1').status({}, SEES_ALL));
  return checkStatus(status, ['disks']).filter(({ message }) => message.includes('stream'));
}

function refusals(world: World, reason: string): number {
  const counts = world.machines.map(({ node }) => node?.monitor.refusals.get(reason) ?? 0);
  return counts.reduce((sum, count) => sum + count, 0);
}

describe('a stream', () => {
  test("[Y5] [Q1] keeps its records on a follower's small disk, and only its own table is refused writes", async () => {
    const { world, api, arn } = await worldWithStream(1);
    await api.create('quiet');
    await api.put(TableName, 'b');
    const [small = ''] = world.others(world.leader(1)?.name ?? '');
    const { engine } = world.machine(small);
    engine.capacityBytes = 4 * MIB;
    const written = await writeUntilRefused(world, api);
    expect(refusals(world, 'stream-full')).toBe(1);
    expect(journalBytesOn(world, small)).toSatisfy((n: number) => n > 2 * MIB && n < 3.2 * MIB);
    expect(await api.records(arn)).toHaveLength(written + 1);
    expect(notices(world, 'stream')).toEqual([
      `writes to tab are refused, since the disk of node ${small} has no more room for the records of its stream`,
    ]);
    expect(await diskFindings(world)).toMatchObject([
      { state: 'problem', message: expect.stringMatching(`stream of tab has .* on ${small},`) },
    ]);

    for (let i = 0; i < 20; i++) await api.put('quiet', `${i}`, ''.padEnd(KIB));
    await api.ok('DeleteItem', { TableName, Key: { pk: { S: 'b' } } });
    const Put = { TableName, Item: { pk: { S: 'c' } } };
    expect(await api.call('TransactWriteItems', { TransactItems: [{ Put }] })).toBeTypeOf('string');
    expect(notices(world, 'disk full')).toEqual([]);

    engine.capacityBytes = 5.5 * MIB;
    await world.run(2_000);
    await api.put(TableName, 'c');
    expect(await diskFindings(world)).toMatchObject([{ state: 'warning' }]);
    expect(await api.records(arn)).toHaveLength(written + 3);
  });

  test('[Y5] stays refused while the follower with the small disk restarts, but not for a dead one', async () => {
    const { world, api } = await worldWithStream(1);
    const [small = ''] = world.others(world.leader(1)?.name ?? '');
    world.machine(small).engine.capacityBytes = 4 * MIB;
    await writeUntilRefused(world, api);
    world.machine(small).kill();
    await world.run(60_000);
    expect(await writeUntilRefused(world, api)).toBe(0);
    await world.run(600_000);
    await api.put(TableName, 'a');
  });

  test('[Y5] [L4] leaves room for other tables, and for small streams beside full ones', async () => {
    const { world, api } = await worldWithStream(3);
    for (const { engine } of world.machines) engine.capacityBytes = 12 * MIB;
    await writeUntilRefused(world, api);
    await api.create('second');
    expect(await writeUntilRefused(world, api, 'second')).toBeGreaterThan(10);
    await api.create('third');
    await api.put('third', 'a');
    expect(refusals(world, 'stream-full')).toBe(2);
    expect(notices(world, 'disk full')).toEqual([]);
  });

  test('[Y5] no longer stops its table once it is disabled, and can still be read', async () => {
    const { world, api, arn } = await worldWithStream(1);
    for (const { engine } of world.machines) engine.capacityBytes = 4 * MIB;
    const written = await writeUntilRefused(world, api);
    await api.ok('UpdateTable', { TableName, StreamSpecification: { StreamEnabled: false } });
    await world.run(3_000);
    await api.put(TableName, 'a');
    const former = { state: 'warning', message: expect.stringMatching(/^a former stream of tab/) };
    expect(await diskFindings(world)).toMatchObject([former, former, former]);
    expect(await api.records(arn)).toHaveLength(written);
  });

  test.each(['is enabled again', 'is one of many'])(
    '[Y5] [L4] that %s shares one limit with the others, so that tables without a stream go on',
    async (how) => {
      const { world, api } = await worldWithStream(1);
      await api.ok('CreateTable', tableWithKey('plain'));
      for (const { engine } of world.machines) engine.capacityBytes = 8 * MIB;
      for (let i = 0; i < 12; i++) {
        const table = how === 'is one of many' ? `table-${i}` : TableName;
        if (table !== TableName) await api.create(table);
        await writeUntilRefused(world, api, table);
        if (table !== TableName) continue;
        for (const change of [STREAM_OFF, streamOn()]) {
          await api.ok('UpdateTable', { TableName, ...change });
          await world.run(3_000);
        }
      }
      expect(journalBytesOn(world, 'n1')).toBeLessThan(0.8 * 8 * MIB);
      for (let i = 0; i < 50; i++) {
        await api.put('plain', `${i}`, ''.padEnd(10 * KIB));
        await world.run(200);
      }
      expect([refusals(world, 'stream-full'), notices(world, 'disk full')]).toEqual([12, []]);
      const findings = await diskFindings(world);
      expect(findings).toHaveLength(3);
      if (how === 'is one of many') expect(findings[0]?.message).toContain('perhaps more tables');
    },
  );

  test('[Y5] gives way to writes with a --stream-size that is larger than the disk', async () => {
    const { world, api } = await worldWithStream(1, 1024 * MIB);
    const [small = ''] = world.others(world.leader(1)?.name ?? '');
    world.machine(small).engine.capacityBytes = 4 * MIB;
    for (let i = 0; i < 400; i++) {
      await api.put(TableName, 'a', `${i}`.padEnd(10 * KIB));
      await world.run(50);
    }
    expect(journalBytesOn(world, small)).toSatisfy((n: number) => n > MIB && n < 2.5 * MIB);
    expect(notices(world, 'stream')).toEqual([
      `group 1 deletes stream records early, since the disk of node ${small} is filling up`,
    ]);
    expect(await diskFindings(world)).toEqual([]);
  });

  test.each([
    ['KEYS_ONLY', {}],
    ['NEW_IMAGE', {}],
    ['OLD_IMAGE', 'ThrottlingException'],
  ])(
    '[Y5] [L4] of %s has its deletes judged by their records when half of the reserve is gone',
    async (view, outcome) => {
      const { world, api } = await worldWithStream(1);
      await api.ok('CreateTable', { ...tableWithKey('viewed'), ...streamOn(view) });
      await world.run(3_000);
      for (let i = 0; i < 20; i++) await api.put('viewed', `${i}`, ''.padEnd(10 * KIB));
      const deleteWith = async (freeBytes: number, S: string) => {
        for (const { engine } of world.machines) engine.capacityBytes = engine.bytes + 300 * KIB;
        await world.run(7_000);
        for (const { engine } of world.machines) engine.capacityBytes = engine.bytes + freeBytes;
        await world.run(7_000);
        return api.call('DeleteItem', { TableName: 'viewed', Key: { pk: { S } } });
      };
      expect(await deleteWith(110 * KIB, '1')).toEqual({});
      expect(await deleteWith(50 * KIB, '2')).toEqual(outcome);
    },
  );

  test('[Y5] [L4] goes on while a majority has room, and the disk of one follower is full', async () => {
    const { world, api } = await worldWithStream(1);
    for (let i = 0; i < 20; i++) await api.put(TableName, `${i}`, ''.padEnd(10 * KIB));
    const [full = ''] = world.others(world.leader(1)?.name ?? '');
    const { engine } = world.machine(full);
    engine.capacityBytes = engine.bytes + 100 * KIB;
    await world.run(2_000);
    expect(notices(world, 'disk full')).toHaveLength(1);
    await api.put(TableName, 'a');
  });

  test('[Y5] [C13] spreads over more shards and groups as its records grow, although its table is small', async () => {
    const world = await formedWorld(1, {
      groups: 1,
      limits: { logSegmentBytes: 8 * MIB, memtableBytes: MIB },
      thresholds: withGroupBytes(8 * MIB),
    });
    const api = new StreamApi(world);
    const arn = await api.create(TableName);
    for (let i = 0; i < 600; i++) {
      await api.put(TableName, `${i % 32}`, `${i}`.padEnd(20 * KIB));
      await world.run(300);
    }
    await world.until(() => isEven(world) && isAtRest(world.map as ClusterMap), 120_000);
    const groups = world.map?.groups.filter(({ joined }) => joined) ?? [];
    const sizes = groups.map(({ id }) => {
      return world.leader(id)?.node?.replicas.data(id)?.machine.journal.bytes ?? 0;
    });
    expect(sizes.reduce((sum, size) => sum + size, 0)).toBeGreaterThan(22 * MIB);
    expect(groups.length).toBeGreaterThanOrEqual(3);
    // The first group keeps what it has got while there were no others.
    expect(Math.max(...sizes)).toBeLessThan(2 * world.thresholds.groupBytes);
    // The groups that have the old records keep their part of the shards.
    const homes = new Set(world.map?.tables[0]?.shards.map(({ group }) => group));
    expect(homes.size).toBe(groups.length);
    expect(await api.records(arn)).toHaveLength(600);
  });

  // The smaller disks count as full during a flush, and the larger ones only as crowded.
  test.each([6, 8])('[Y5] throttles no burst of writes on disks of %d MiB', async (size) => {
    const { world, api } = await worldWithStream(1, 512 * KIB);
    for (const machine of world.machines) {
      machine.engine.capacityBytes = size * MIB;
      // Flushes are slow, so that records in memory claim the disk for long.
      machine.holdEngine = (step) => world.time.after(400, step);
    }
    const errors: unknown[] = [];
    const writer = async (key: number) => {
      for (let i = 0; i < 8; i++) {
        const Item = { pk: { S: `${key % 2}` }, v: { S: `${key} ${i}`.padEnd(40 * KIB) } };
        const response = await api.ask('PutItem', { TableName, Item });
        if (typeof response === 'string') errors.push(response);
        await new Promise<void>((resolve) => world.time.after(500, resolve));
      }
    };
    await world.settle(Promise.all(Array.from({ length: 8 }, (_, key) => writer(key))));
    expect(errors).toEqual([]);
  });
});
