import { expect, it } from 'vitest';
import { budgetsOf, MEMORY_LIMIT_MIN } from '../../src/base/budgets/index.ts';
import type { BackupStore } from '../../src/base/ports/index.ts';
import { scansMaxOf } from '../../src/cluster/jobs/range-scan.ts';
import { SimStore } from '../../src/sim/index.ts';
import { BackupWorld } from '../support/backups.ts';
import { tableNamed, untilAtRest } from '../support/streams.ts';

const MIB = 1024 * 1024;

/** Counts the data files of backups that are written or read at the same time. A scan has one such call at most. */
class CountingStore extends SimStore {
  readonly most = { put: 0, get: 0 };
  readonly #open = { put: 0, get: 0 };

  override on(...given: Parameters<SimStore['on']>): BackupStore {
    const store = super.on(...given);
    const counted = <T>(verb: 'put' | 'get', name: string, call: Promise<T>) => {
      if (!name.includes('/items.')) return call;
      this.most[verb] = Math.max(this.most[verb], ++this.#open[verb]);
      return call.finally(() => this.#open[verb]--);
    };
    return {
      ...store,
      put: (name, bytes) => counted('put', name, store.put(name, bytes)),
      get: (name, bytesMax) => counted('get', name, store.get(name, bytesMax)),
    };
  }
}

it.each([
  { cores: 1, put: 2, get: 2 },
  { cores: 3, put: 6, get: 3 },
])('[P7] a node with $cores cores copies $put shards at a time, and loads $get', async (row) => {
  const store = new CountingStore(1);
  const thresholds = { splitBytes: 1_000, archiveMs: 600_000 };
  const one = await BackupWorld.start(1, { nodes: 1, store, thresholds });
  const { world } = one;
  world.kill('n1');
  world.machine('n1').cores = row.cores;
  await world.start('n1');
  await one.create('wide');
  await one.fill('wide', 40, 'x'.repeat(200));
  await world.until(() => tableNamed(world, 'wide').shards.length >= 8, 200_000);
  await untilAtRest(world, 'wide');
  store.mood = 'slow';
  const BackupArn = await one.backUp('wide');
  expect(await one.restored({ BackupArn })).toEqual(await one.scan('wide'));
  expect({ cores: row.cores, ...store.most }).toEqual(row);
});

it('the memory limit bounds the scans of a node with many cores, but leaves it two', () => {
  const scansAt = (limit: number, scanBytes: number) =>
    scansMaxOf({ cores: 64, budgets: budgetsOf(limit) }, scanBytes);
  expect(scansAt(MEMORY_LIMIT_MIN, 8 * MIB)).toBe(5);
  expect(scansAt(MEMORY_LIMIT_MIN, 38 * MIB)).toBe(2);
  expect(scansAt(4096 * MIB, 38 * MIB)).toBe(16);
});
