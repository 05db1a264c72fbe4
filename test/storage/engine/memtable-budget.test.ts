import { expect, test } from 'vitest';
import { MemtableBudget } from '../../../src/storage/engine/memtable-budget.ts';

test('[S4] a budget refuses to free more than was taken', () => {
  const budget = new MemtableBudget(1000, 1000);
  budget.grew(10, 10);
  budget.grew(-10, -10);
  expect(() => budget.grew(-1, -1)).toThrow(
    'memtables of all replicas take -1 bytes after a change by -1',
  );
  budget.waits(10);
  expect(() => budget.waits(-11)).toThrow(
    'entries to apply of all replicas take -1 bytes after a change by -11',
  );
});
