import { expect, test, vi } from 'vitest';
import { AT_ONCE } from '../../../src/base/ports/index.ts';
import { committedMarker, PartedFlush } from '../../../src/storage/engine/flush.ts';
import { MemoryEngine, type Write } from '../../../src/storage/engine/index.ts';
import { DiskSpeed } from '../../../src/storage/engine/slow-disk.ts';

const RECORD = { space: 1, index: 1, term: 1 };

function writesOf(length: number, bytes = 1): Write[] {
  return Array.from({ length }, (_, i) => ({
    key: Uint8Array.of(0, 0, 0, 1, i >> 8, i & 255),
    value: new Uint8Array(bytes).fill(i & 255),
  }));
}

/** `sizes` has the number of writes in each commit that applies parts. */
function flushOn(disk: { msPerWrite: number }, urgency: number) {
  const engine = new MemoryEngine({
    schedule: (_, step, puts = 0) => queueMicrotask(() => step(puts * disk.msPerWrite)),
  });
  const speed = new DiskSpeed();
  const counts = vi.spyOn(speed, 'count');
  const open = () => new PartedFlush({ engine, budget: { speed } }, 1, 256 * 1024, () => urgency);
  const sizes = () => counts.mock.calls.slice(1).map(([writes]) => writes);
  return { engine, flush: open(), open, sizes };
}

test('[E1] an urgent flush keeps its commits small, and has several in flight', async () => {
  const { engine, flush, sizes } = flushOn({ msPerWrite: 0 }, 1);
  const writes = writesOf(10_000);
  const commits = vi.spyOn(engine, 'commitStored');
  const commitsAtPauses = new Set<number>();
  await flush.run(RECORD, writes, () => {
    commitsAtPauses.add(commits.mock.calls.length);
    return Promise.resolve();
  });
  expect(sizes()).toEqual([...Array(9).fill(1024), 784]);
  expect([...commitsAtPauses]).toEqual([0, 4, 8, 10]);
  expect(writes.map(({ key }) => engine.get(key))).toEqual(writes.map(({ value }) => value));
});

test('[E1] the commits of a flush shrink when the disk turns slow, and grow when it turns fast', async () => {
  const disk = { msPerWrite: 1 / 3 };
  const { flush, sizes } = flushOn(disk, 0);
  await flush.run(RECORD, writesOf(9 * 256), async () => {
    if (sizes().length === 3 + 8) disk.msPerWrite = 0;
  });
  expect(sizes()).toEqual([256, 256, 256, ...Array(32).fill(32), 256, 256]);
});

test('[E1] on a slow disk, commits grow with the urgency', async () => {
  const sizeAt = async (urgency: number) => {
    const { flush, sizes } = flushOn({ msPerWrite: 1 }, urgency);
    await flush.run(RECORD, writesOf(8_192), AT_ONCE);
    return sizes().at(-2);
  };
  expect(await Promise.all([0, 0.5, 0.75, 1].map(sizeAt))).toEqual([32, 64, 224, 1024]);
});

test('[E1] each of the largest items has a commit of its own', async () => {
  const { flush, sizes } = flushOn({ msPerWrite: 0 }, 0);
  await flush.run(RECORD, writesOf(5, 400_000), AT_ONCE);
  expect(sizes()).toEqual([1, 1, 1, 1, 1]);
});

test('[E1] a memtable with many keys is divided on a slow disk, however few bytes it has', async () => {
  const { flush } = flushOn({ msPerWrite: 1 }, 0);
  const isSmall = () => [60, 600].map((size) => flush.isSmall({ size, bytes: 100 * size }));
  expect(isSmall()).toEqual([true, true]);
  await flush.run(RECORD, writesOf(1_000), AT_ONCE);
  expect(isSmall()).toEqual([true, false]);
});

test('[E1] a flush that is resumed has commits of the usual size', async () => {
  const { engine, flush, open, sizes } = flushOn({ msPerWrite: 0 }, 0);
  const writes = writesOf(512);
  engine.fault = () => (committedMarker(engine, 1) ? 'full' : undefined);
  await expect(flush.run(RECORD, writes, AT_ONCE)).rejects.toThrow('refused');
  engine.fault = undefined;
  const marker = committedMarker(engine, 1) ?? expect.unreachable();
  const resumed = open();
  expect([...resumed.resume(marker)]).toEqual(writes);
  await resumed.run(marker.record, [], AT_ONCE);
  expect(sizes()).toEqual([256, 256]);
  expect(writes.map(({ key }) => engine.get(key))).toEqual(writes.map(({ value }) => value));
});

test.each([
  [400_000, 4],
  [150_000, 4],
  [20_000, 52],
])('[E1] an urgent commit has four parts of items of %i bytes', async (bytes, writes) => {
  const { flush, sizes } = flushOn({ msPerWrite: 0 }, 1);
  await flush.run(RECORD, writesOf(8 * writes, bytes), AT_ONCE);
  expect(sizes()).toEqual(Array(8).fill(writes));
});
