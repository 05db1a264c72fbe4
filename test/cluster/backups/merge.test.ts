import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import type { FileCodec } from '../../../src/base/ports/index.ts';
import type { Run } from '../../../src/cluster/backups/index.ts';
import {
  Folder,
  filesOf,
  itemsFrom,
  MemoryStore,
  RunWriter,
  readRun,
} from '../../../src/cluster/backups/index.ts';
import { NODE_CODEC } from '../../../src/platform/object-store/index.ts';
import { nodeClock, nodeRandom } from '../../../src/platform/system/index.ts';
import { ALL_HASHES } from '../../../src/state/item/index.ts';

const MIB = 1024 * 1024;

/** Like gzip, it gives each reader bytes of its own, but takes little time. */
const CODEC: FileCodec = {
  compress: async (bytes) => bytes.slice(),
  decompress: async (bytes) => bytes.slice(),
  sha256: async ({ length }) => `${length}`,
};

function liveBytes(): number {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as () => void;
  // Buffers are freed in the background, which the next collection waits for.
  collect();
  collect();
  return process.memoryUsage().arrayBuffers;
}

it('[P5] a restore from many runs holds a part of each, and has the newest version of every key', async () => {
  const access = { store: new MemoryStore(CODEC), clock: nodeClock, random: nodeRandom };
  const folder = new Folder(access, 'runs');
  const [RUNS, KEYS] = [48, 100];
  const runs: Run[] = [];
  for (let stamp = 1; stamp <= RUNS; stamp++) {
    const writer = new RunWriter(folder, `run-${stamp}`, 2 * MIB);
    // The run with this stamp is the last that has the key with the same number.
    const keys = Array.from({ length: KEYS - stamp }, (_, i) => stamp + i);
    const item = new Uint8Array(Math.floor((2 * MIB - 4096) / keys.length)).fill(stamp);
    await writer.add(keys.map((n) => ({ key: new Uint8Array(9).fill(n), stamp, size: 1, item })));
    runs.push(await writer.run());
  }
  const source = { folder: folder.path, runs: await folder.putDocument('runs', runs) };
  const before = liveBytes();
  let held: number | undefined;
  const found: (number | undefined)[][] = [];
  for await (const items of itemsFrom(access, source, ALL_HASHES)) {
    held ??= liveBytes() - before;
    found.push(...items.map(({ key, item }) => [key[0], item.at(-1)]));
  }
  expect(found).toEqual(Array.from({ length: KEYS - 1 }, (_, i) => [i + 1, Math.min(i + 1, RUNS)]));
  expect(held).toBeLessThan(48 * MIB);
});

it.each([undefined, 'plain'] as const)(
  'a run in the form %s has all records, although its writer reuses its buffers',
  async (form) => {
    const access = { store: new MemoryStore(NODE_CODEC), clock: nodeClock, random: nodeRandom };
    const folder = new Folder(access, 'runs');
    const records = Array.from({ length: 60 }, (_, n) => ({
      key: new Uint8Array(9).fill(n),
      stamp: 0,
      size: n,
      item: new Uint8Array(n % 20 === 7 ? 400_000 : 30_000).fill(n),
    }));
    const writer = new RunWriter(folder, 'run', MIB, form);
    await writer.add(records);
    const { files, bytes } = await writer.run();
    const stored = (await filesOf(folder, files)).reduce((sum, file) => sum + file.bytes, 0);
    if (form) expect(stored).toBe(bytes);
    else expect(stored).toBeLessThan(bytes / 10);
    const found: boolean[] = [];
    for await (const batch of readRun(folder, [files], ALL_HASHES))
      for (const { size, item } of batch)
        found.push(Buffer.from(item).equals(records[size]?.item ?? new Uint8Array()));
    expect(found).toEqual(records.map(() => true));
  },
);
