import { expect, test } from 'vitest';
import { fixes, selectIn } from '../../console/src/data/partiql/statement.ts';

test.each([
  ["pk = 'a'", true],
  ['\'a\' = "pk" AND n BETWEEN 1 AND 2 ORDER BY sk DESC', true],
  ["n > 1 and (pk in ['a', 'b'] or (pk = 'c' and n = 2));", true],
  ['pk = -1.5', true],
  ["pk = 'a' OR n = 1", false],
  ["NOT pk = 'a'", false],
  ["NOT (pk = 'a')", false],
  ["pk NOT IN ['a']", false],
  ["pk >= 'a'", false],
  ["PK = 'a'", false],
  ["a.pk = 'a'", false],
  ['pk = other', false],
  ["begins_with(pk, 'a')", false],
  ["note = ' AND pk = ''a'''", false],
  ["n = 1 -- AND pk = 'a'", false],
])('WHERE %s reads by key: %s', (where, expected) => {
  expect(fixes(selectIn(`SELECT * FROM t WHERE ${where}`)?.where ?? [], 'pk')).toBe(expected);
});

test('a SELECT names its table and index, and other statements are none', () => {
  const select = selectIn('/* all */ select "from" from "my.table"."by-date"');
  expect(select).toEqual({ table: 'my.table', index: 'by-date', where: [] });
  expect(selectIn("DELETE FROM t WHERE pk = 'a'")).toBeUndefined();
  expect(selectIn('SELECT * FROM')).toBeUndefined();
});
