import { expect, test, vi } from 'vitest';
import { PartedFlush } from '../../../src/storage/engine/flush.ts';
import { MemoryEngine } from '../../../src/storage/engine/index.ts';

test('[E1] an urgent flush keeps its commits small, and has several in flight', async () => {
  const engine = new MemoryEngine();
  const writes = Array.from({ length: 10_000 }, (_, i) => ({
    key: Uint8Array.of(0, 0, 0, 1, i >> 8, i & 255),
    value: Uint8Array.of(i & 255),
  }));
  const commits = vi.spyOn(engine, 'commitStored');
  const commitsAtPauses = new Set<number>();
  const record = { space: 1, index: 1, term: 1 };
  await new PartedFlush(engine, 1, 256 * 1024, () => true).run(record, writes, () => {
    commitsAtPauses.add(commits.mock.calls.length);
    return Promise.resolve();
  });
  // Each part has 256 writes in one piece.
  expect(commits.mock.calls.map(([pieces]) => pieces.length)).toEqual(Array(10).fill(4));
  expect([...commitsAtPauses]).toEqual([0, 4, 8, 10]);
  expect(writes.map(({ key }) => engine.get(key))).toEqual(writes.map(({ value }) => value));
});
