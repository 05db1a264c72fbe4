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

test.each(['front', 'end'])('the memory of rows that are removed at the %s is released', (side) => {
  const table = new RecordTable();
  const rows = 100_000;
  for (let row = 0; row < rows; row++) {
    table.insert(row, row + 1, 1, 1, { segment: 1, offset: row, length: 1 });
  }
  while (table.size > 100) table.remove(side === 'front' ? 0 : table.size - 1);
  expect(table.capacity).toBeLessThan(4 * table.size);
  const first = side === 'front' ? rows - 100 : 0;
  expect(Array.from({ length: 100 }, (_, row) => [table.first(row), table.offset(row)])).toEqual(
    Array.from({ length: 100 }, (_, row) => [first + row + 1, first + row]),
  );
});
