import { expect, test } from 'vitest';
import { Folder } from '../../../src/cluster/backups/index.ts';
import { type FileSet, StoreScrubber } from '../../../src/cluster/jobs/backups/store-scrubber.ts';
import type { JobContext } from '../../../src/cluster/jobs/index.ts';
import { nodeHost } from '../../../src/platform/system/index.ts';
import { SimRandom, SimStore, VirtualTime } from '../../../src/sim/index.ts';
import { THRESHOLDS } from '../../../src/state/controller/index.ts';
import { runnerOn } from './runner.ts';

test('[P20] [Q3] an old file is checked again although each pass has more new files than it reads', async () => {
  const time = new VirtualTime(nodeHost());
  const { clock } = time.process('n1');
  const store = new SimStore(1).plain;
  const folder = new Folder({ store, clock, random: new SimRandom(1, 'names') }, 'archive');
  const context = { clock, thresholds: THRESHOLDS, runner: runnerOn(clock).runner };
  const scrubber = new StoreScrubber(context as never as JobContext);
  const sets: FileSet[] = [];
  const passWithNew = async (key: string, length: number) => {
    const files = await Promise.all(
      Array.from({ length }, () => folder.put(key, Uint8Array.of(1))),
    );
    sets.push({ key, folder, lists: [files] } as never as FileSet);
    const damage = await time.settle(
      scrubber.pass(sets, () => true),
      60_000,
    );
    return [...damage.keys()];
  };
  expect(await passWithNew('old', 1)).toEqual([]);
  for (const name of store.files.keys()) store.files.set(name, Uint8Array.of(2));
  const damaged: string[] = [];
  for (let i = 0; i < 3; i++) damaged.push(...(await passWithNew(`new-${i}`, 40)));
  expect(damaged).toEqual(['old']);
});
