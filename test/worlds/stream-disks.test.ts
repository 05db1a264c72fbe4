import { describe, expect, test } from 'vitest';
import type { World } from '../../src/sim/index.ts';
import { journalBytesOn, StreamApi } from '../support/streams.ts';
import { formedWorld, nodeOf } from '../support/world.ts';

const TableName = 'tab';
const KIB = 1024;
const MIB = 1024 * KIB;

async function worldWithStream(groups: number) {
  const world = await formedWorld(1, {
    groups,
    limits: { logSegmentBytes: 8 * MIB, memtableBytes: MIB, diskReserveBytes: 128 * KIB },
    thresholds: { journalBytesMin: 64 * KIB },
  });
  const api = new StreamApi(world);
  await api.create(TableName);
  return { world, api };
}

function notices(world: World, part: string): string[] {
  return world.machines.flatMap(({ notices }) => notices).filter((text) => text.includes(part));
}

describe('the journal', () => {
  test('[Y5] [L4] is bounded by the smallest disk of its group, also if that is a follower', async () => {
    const { world, api } = await worldWithStream(1);
    const [small = ''] = world.others(world.leader(1)?.name ?? '');
    world.machine(small).engine.capacityBytes = 2 * MIB;
    for (let i = 0; i < 150; i++) {
      await api.put(TableName, 'a', `${i}`.padEnd(10 * KIB));
      await world.run(50);
    }
    expect(notices(world, 'disk full')).toEqual([]);
    expect(notices(world, 'stream records')).toEqual([
      expect.stringContaining(`the disk of node ${small} is filling up`),
    ]);
    for (const { name } of world.machines)
      expect(journalBytesOn(world, name)).toSatisfy(
        (bytes: number) => bytes > 128 * KIB && bytes < MIB,
      );
  });

  test('[Y5] of a quiet group is kept while that of a busy one gives way to the disk', async () => {
    const { world, api } = await worldWithStream(3);
    for (const { engine } of world.machines) engine.capacityBytes = 5 * MIB;
    for (let i = 0; i < 30; i++) await api.put(TableName, `key ${i}`, ''.padEnd(8 * KIB));
    for (let i = 0; i < 150; i++) {
      await api.put(TableName, 'a', `${i}`.padEnd(10 * KIB));
      await world.run(50);
    }
    const trimmed = [1, 2, 3].filter(
      (id) => nodeOf(world, 'n1').replicas.data(id)?.machine.journal.trimmedTime,
    );
    expect(trimmed).toHaveLength(1);
  });

  // The smaller disks count as full during a flush, and the larger ones only as crowded.
  test.each([6, 8])('[Y5] throttles no burst of writes on disks of %d MiB', async (size) => {
    const { world, api } = await worldWithStream(1);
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
