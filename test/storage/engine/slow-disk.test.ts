import { expect, test } from 'vitest';
import { DiskSpeed } from '../../../src/storage/engine/slow-disk.ts';

function disk() {
  const speed = new DiskSpeed();
  const commit = (times: number, writes: number, ms: number, bytes = 0) => {
    for (let i = 0; i < times; i++) speed.count(writes, bytes, ms);
    return speed.isSlow;
  };
  return commit;
}

test.each([
  ['3 000 requests a second', true, 0.5, 1 / 3],
  ['500 requests a second', true, 4, 2],
  ['16 000 requests a second', false, 0.5, 1 / 16],
  ['many requests a second and slow syncs', false, 30, 1 / 100],
])('a disk with %s is slow: %s', (_, isSlow, fixedMs, msPerWrite) => {
  for (const writes of [32, 256, 1024]) {
    const commit = disk();
    commit(1, 1, fixedMs);
    expect(commit(40, writes, fixedMs + writes * msPerWrite)).toBe(isSlow);
  }
});

test('single stalls do not make a disk slow, and single bursts do not make it fast', () => {
  const commit = disk();
  for (let i = 0; i < 10; i++) expect([commit(2, 256, 900), commit(1, 256, 5)]).not.toContain(true);
  expect(commit(3, 256, 90)).toBe(true);
  for (let i = 0; i < 10; i++) expect([commit(2, 256, 0), commit(1, 256, 90)]).not.toContain(false);
  expect(commit(3, 256, 5)).toBe(false);
});

test('a disk between the two rates stays as it was', () => {
  const commit = disk();
  expect(commit(10, 750, 100)).toBe(false);
  commit(3, 256, 90);
  expect(commit(10, 750, 100)).toBe(true);
});

test('a stall of an empty commit does not hide a slow disk', () => {
  const commit = disk();
  commit(1, 1, 1);
  commit(1, 1, 2_000);
  expect(commit(24, 32, 14)).toBe(true);
});

test('long values count by their bytes', () => {
  expect(disk()(12, 5, 16, 2_000_000)).toBe(true);
  expect(disk()(12, 5, 2, 2_000_000)).toBe(false);
});
