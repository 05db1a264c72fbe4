import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { toHex, utf8 } from '../../../src/base/bytes/index.ts';
import { type Disk, DiskError } from '../../../src/base/ports/index.ts';
import { type Caller, invoke } from '../../../src/base/workers/endpoint.ts';
import { compareVersions, type KeyVersion } from '../../../src/cluster/backups/index.ts';
import { entryIn, originOf, recordOf } from '../../../src/cluster/jobs/indexes/entry-record.ts';
import { type SpillCalls, SpillFile } from '../../../src/cluster/jobs/indexes/spill-file.ts';
import { SpillSorter } from '../../../src/cluster/jobs/indexes/spill-sorter.ts';
import { nodeDisk } from '../../../src/platform/system/index.ts';
import { SimRandom } from '../../../src/sim/index.ts';
import { encodeStoredItem, pack, storageKey } from '../../../src/state/item/index.ts';
import { MemoryDisk } from '../../../src/storage/engine/index.ts';
import { itemOf, keyOf } from '../../support/world.ts';

const MEMORY_BYTES = 64 * 1024;
const BATCH = { items: 100, bytes: 10_000 };

function sorterOn(disk: Disk, reserveBytes = 0) {
  const file = new SpillFile({ disk, reserveBytes, memoryBytes: MEMORY_BYTES });
  const call = async (method: string, ...parameters: unknown[]) => invoke(file, method, parameters);
  const sorter = new SpillSorter({ call } as Caller<SpillCalls>, MEMORY_BYTES);
  return Object.assign(sorter, { close: () => file.close() });
}

/** Adds records in random order until the sorter is full, and returns them in their order. */
async function fill(sorter: SpillSorter, countMax: number, itemBytes = 50): Promise<KeyVersion[]> {
  const random = new SimRandom(1, 'records');
  const all: KeyVersion[] = [];
  while (all.length < countMax && !sorter.isFull) {
    const key = utf8(`${random.uint32()} ${all.length}`);
    const record = { key, stamp: 2 ** 40 + all.length, size: 1, item: new Uint8Array(itemBytes) };
    all.push(record);
    await sorter.add([record]);
  }
  return all.sort(compareVersions);
}

async function expectSorted(sorter: SpillSorter, records: readonly KeyVersion[]): Promise<void> {
  const textOf = ({ key, stamp, item }: KeyVersion) => `${toHex(key)} ${stamp} ${item.length}`;
  const found: string[] = [];
  for await (const batch of sorter.sorted(() => BATCH)) found.push(...batch.map(textOf));
  expect(found).toEqual(records.map(textOf));
}

test('two sorts spill side by side, and their files have no names that a crash could leave', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-spill-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const disk = nodeDisk(directory);
  const sorters = [sorterOn(disk), sorterOn(disk)];
  const records = await Promise.all(sorters.map((sorter, i) => fill(sorter, 3_000 + i)));
  expect(records.map(({ length }) => length)).toEqual([3_000, 3_001]);
  expect(await disk.list('')).toEqual([]);
  for (const [i, sorter] of sorters.entries()) {
    await expectSorted(sorter, records[i] ?? []);
    await sorter.close();
  }
});

test('a sort is full when one record of each run would take half of its memory', async () => {
  const sorter = sorterOn(new MemoryDisk());
  const records = await fill(sorter, 1_000, MEMORY_BYTES / 8);
  expect(records).toHaveLength(16);
  expect(sorter.refusal).toBeUndefined();
  await expectSorted(sorter, records);
});

test('[L4] a sort leaves the reserve of the disk alone', async () => {
  const disk = new MemoryDisk({ capacityBytes: 100 * MEMORY_BYTES });
  const sorter = sorterOn(disk, 98 * MEMORY_BYTES);
  await expectSorted(sorter, await fill(sorter, 3_000));
  expect(disk.writes).toBe(0);
  expect(sorter.isFull).toBe(true);
});

test('[L4] a sort loses no record if the disk gets full in the middle of a run', async () => {
  const disk = new MemoryDisk();
  disk.fault = ({ kind }) => (kind === 'write' && disk.writes === 70 ? 'full' : undefined);
  const sorter = sorterOn(disk);
  const records = await fill(sorter, 3_000);
  expect(sorter.refusal).toContain('spill');
  await expectSorted(sorter, records);
});

test.each([0, 5, 20])('a wrong bit at byte %i of a write is noticed', async (at) => {
  const disk = new MemoryDisk();
  disk.lie = (transfer) => {
    if (transfer.kind !== 'write' || disk.writes !== 3) return undefined;
    return { ...transfer, bytes: transfer.bytes.map((byte, i) => (i === at ? byte ^ 1 : byte)) };
  };
  const sorter = sorterOn(disk);
  await expect(expectSorted(sorter, await fill(sorter, 1_000))).rejects.toThrow(DiskError);
});

test('entries come back from their records, in order within each 64th of the hashes, and all of these advance together', () => {
  const entries = Array.from({ length: 2_000 }, (_, i) => {
    const json = encodeStoredItem(itemOf(`item ${i}`, 'v'));
    const [key, itemKey] = [
      storageKey(9, keyOf(`${i % 700}`, `${i}`)),
      storageKey(1, keyOf(`${i}`)),
    ];
    return { index: 9, key, version: i + 1, item: (i % 2 === 0 && pack(json)) || json, itemKey };
  });
  const records = entries.map((entry, i) => recordOf(entry, i)).sort(compareVersions);
  const last = new Map<number, string>();
  for (const [i, record] of records.entries()) {
    const { part, itemKey } = originOf(record);
    const { key, version, item } = entryIn(record, 9);
    const given = entries[part];
    expect([toHex(key), version, toHex(itemKey), item?.size, item && toHex(item.json)]).toEqual(
      given && [
        toHex(given.key),
        given.version,
        toHex(given.itemKey),
        given.item.size,
        toHex(given.item.json),
      ],
    );
    const lane = (key[4] as number) >>> 2;
    expect(toHex(key) > (last.get(lane) ?? '')).toBe(true);
    last.set(lane, toHex(key));
    if (i === records.length / 4) expect(last.size).toBeGreaterThan(48);
  }
});
