import { expect, test, vi } from 'vitest';
import { MemoryDisk } from '../../../src/sim/index.ts';
import { entries, entriesOf, opened, written } from './support.ts';

const REPLICAS = Array.from({ length: 40 }, (_, i) => i + 1);
const [ENTRIES, ENTRY_BYTES] = [50, 1_000];

/** A log of several segments in which the replicas take turns. From its return on, the bytes that are read are counted. */
async function interleavedLog() {
  const disk = new MemoryDisk();
  const { log } = await opened(disk, { segmentBytes: 1024 * 1024, segmentsMax: 10 });
  for (let index = 1; index <= ENTRIES; index++) {
    await Promise.all(
      REPLICAS.map((id) => written(log, id, entries(index, index, id, ENTRY_BYTES))),
    );
  }
  const counts = { reads: 0, bytes: 0 };
  const open = disk.open.bind(disk);
  vi.spyOn(disk, 'open').mockImplementation(async (path, options) => {
    const file = await open(path, options);
    const read = file.read.bind(file);
    vi.spyOn(file, 'read').mockImplementation((position, length, into) => {
      counts.reads++;
      counts.bytes += length;
      return read(position, length, into);
    });
    return file;
  });
  return { log, counts };
}

test('[E10] the entries of all replicas are read in one pass over the log', async () => {
  const { log, counts } = await interleavedLog();
  await written(log, 1, entries(30, 35, 2));
  const read = await log.readToEnd(new Map(REPLICAS.map((id) => [id, id === 2 ? ENTRIES + 1 : 3])));
  expect(read.get(1)).toEqual([...entries(3, 29, 1, ENTRY_BYTES), ...entries(30, 35, 2)]);
  expect(read.get(2)).toEqual([]);
  expect(read.get(40)).toEqual(entries(3, ENTRIES, 40, ENTRY_BYTES));
  expect(counts.reads).toBe(log.liveSegments);
  expect(counts.bytes).toBeLessThan(log.writtenBytes);
});

test('[L3] the entries of one replica are read without those of the many others in between', async () => {
  const { log, counts } = await interleavedLog();
  expect(await entriesOf(log, 7, 1, ENTRIES + 1)).toEqual(entries(1, ENTRIES, 7, ENTRY_BYTES));
  expect(counts.bytes).toBeLessThan(1.1 * ENTRIES * ENTRY_BYTES);
});
