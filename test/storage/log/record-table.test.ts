import { expect, test } from 'vitest';
import { RecordTable } from '../../../src/storage/log/record-table.ts';

test.each([2 ** 31, 2 ** 32, 2 ** 52])('[L3] rows keep their indexes around %i', (index) => {
  const table = new RecordTable();
  for (let row = 0; row < 10; row++) {
    table.insert(row, index - 10 + 3 * row, 3, 1, { segment: 1, offset: row, length: 1 });
  }
  table.remove(0);
  const row = table.locate(index);
  expect([table.first(row), table.last(row), table.offset(row)]).toEqual([index - 1, index + 1, 3]);
  table.shrink(row, index, index + 1);
  expect([table.first(row), table.last(row)]).toEqual([index, index + 1]);
});
