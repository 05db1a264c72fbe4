import { expect, test } from 'vitest';
import { budgetsOf, MEMORY_LIMIT_MIN } from '../../../src/base/budgets/index.ts';
import { MemtableBudget } from '../../../src/storage/engine/memtable-budget.ts';

const MIB = 1024 * 1024;

function budgetOn(isSlow: boolean) {
  const budget = new MemtableBudget(48 * MIB, 128 * MIB, 144 * MIB);
  const { speed } = budget;
  speed.isSlow = isSlow;
  let mib = 0;
  const resize = (to: number, keysPerMib = 1_000) => {
    budget.grew((to - mib) * MIB, 0, (to - mib) * keysPerMib);
    mib = to;
    return budget;
  };
  return { speed, budget, resize };
}

test('[S4] a budget refuses to free more than was taken', () => {
  const { budget } = budgetOn(false);
  budget.grew(10, 10, 1);
  budget.grew(-10, -10, -1);
  expect(() => budget.grew(-1, -1, 0)).toThrow(
    'memtables of all replicas take -1 bytes after a change by -1',
  );
  budget.waits(10);
  expect(() => budget.waits(-11)).toThrow(
    'entries to apply of all replicas take -1 bytes after a change by -11',
  );
});

test('[S4] only a slow disk gets the extra memory, and its flushes begin as early as others', () => {
  expect(budgetOn(false).resize(48)).toMatchObject({ isFull: true, isDiskBound: false });
  const { resize } = budgetOn(true);
  expect(resize(18)).toMatchObject({ isFilling: true, isDiskBound: false, extraUsed: 0 });
  expect(resize(45)).toMatchObject({ isNearlyFull: false, isDiskBound: false });
  expect(resize(90)).toMatchObject({ isNearlyFull: false, isDiskBound: true, extraUsed: 0.5 });
  expect(resize(144)).toMatchObject({ isNearlyFull: true, isFull: false, extraUsed: 1 });
  expect(resize(192).isFull).toBe(true);
  expect(resize(17)).toMatchObject({ isDiskBound: false, extension: 1 });
});

test('[S4] applying does not pause because the disk has turned fast', () => {
  const { speed, resize } = budgetOn(true);
  resize(100);
  speed.isSlow = false;
  expect(resize(101)).toMatchObject({ isFull: false, isDiskBound: false });
  resize(30);
  expect(resize(48).isFull).toBe(true);
});

test('[S4] a start that resumes a large flush can replay its log beside it', () => {
  const { budget, resize } = budgetOn(false);
  resize(60).extend();
  expect(resize(120).isFull).toBe(false);
  expect(budget.isDiskBound).toBe(false);
});

test('[S4] the extra memory is not for more keys than a restart replays quickly', () => {
  const { resize } = budgetOn(true);
  expect(resize(79, 2_500).isFull).toBe(false);
  expect(resize(80, 2_500).isFull).toBe(true);
  expect(budgetOn(true).resize(47, 10_000)).toMatchObject({ isFull: false, extension: 1 });
});

test('[S4] the extra memory is not for values that have pages of their own', () => {
  expect(budgetOn(true).resize(49, 3)).toMatchObject({ isFull: true, isDiskBound: true });
});

test('[S4] flushes may fall behind only if the memtables can grow for what they hold', () => {
  const mayFallBehind = (keysPerMib: number) => budgetOn(true).resize(30, keysPerMib).mayFallBehind;
  expect([3, 50, 1_000, 10_000].map(mayFallBehind)).toEqual([false, false, true, false]);
  expect(budgetOn(false).resize(30).mayFallBehind).toBe(false);
  expect(budgetOn(true).budget.mayFallBehind).toBe(false);
});

test('[S4] memtables that views retain take from the extra memory alone', () => {
  const { budget, resize } = budgetOn(true);
  resize(40);
  budget.retained(96 * MIB);
  expect(budget.extension).toBe(2);
  budget.retained(96 * MIB);
  expect(budget.extension).toBe(1);
});

test('[L4] on a full disk, a process that knows nothing of its speed has the reserve beyond the extra memory', () => {
  const { budget, resize } = budgetOn(false);
  budget.found({}, false);
  expect(resize(255, 10_000)).toMatchObject({ mayAppend: true, isDiskBound: false });
  expect(resize(319, 10_000)).toMatchObject({ mayAppend: false, isFull: false });
  expect(resize(320, 10_000).isFull).toBe(true);
});

test('[S4] the extra memory follows the limit of the node up to the default', () => {
  const limits = [MEMORY_LIMIT_MIN, 768 * MIB, 1024 * MIB, 8192 * MIB];
  expect(limits.map((limit) => budgetsOf(limit).memtablesExtra / MIB)).toEqual([0, 72, 144, 144]);
});
