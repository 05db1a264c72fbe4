import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { meets, Statement } from '../../src/cli/many-items/statement.ts';
import { applyUpdate, attributeMapText, type Item } from '../../src/state/item/index.ts';
import { itemOf } from '../../src/tools/transfer/index.ts';
import { Prng } from '../support/prng.ts';

const UNSAFE = /not safe when it runs twice/;
const update = (rest: string) => new Statement(`UPDATE tab ${rest}`);

test('[M7] the manual has statements that are refused, and their safe forms', () => {
  const page = readFileSync('docs/many-items.md', 'utf8');
  const rows = [...page.matchAll(/^\| `((?:SET|REMOVE).*?)` \| `(.*?)`/gm)];
  expect(rows).toHaveLength(6);
  for (const [, refused = '', safe = ''] of rows) {
    expect(() => update(refused)).toThrow(UNSAFE);
    expect(update(safe).ends(update(safe).where)).toBe(true);
  }
});

test.each([
  'SET n = n + 1 SET done = true WHERE done IS MISSING OR n = 1',
  'SET n = n + 1 SET done = true WHERE done = true',
  'SET n = n + 0 SET m = m + 1 WHERE n = 1',
  'SET n = n + 1 WHERE n IN [1, 2]',
  'SET n = if_not_exists(n, 0) + 1',
  'SET m.a = m',
  'SET l[3] = 1 WHERE l[3] IS MISSING',
  'REMOVE l[0] WHERE l[0] IS NOT MISSING',
  'SET l[0] = set_delete(l[0], <<1>>)',
  'SET n = n + 1 SET m = x WHERE m.done IS MISSING',
])('[M7] %s is refused', (rest) => expect(() => update(rest)).toThrow(UNSAFE));

test.each([
  'SET a = 1 REMOVE b',
  'SET a = if_not_exists(a, 0)',
  'SET total = price + tax',
  'SET s = set_add(s, <<1>>) SET t = set_delete(t, <<1>>)',
  'SET m.a = m.b SET l[0] = 1',
  "SET n = n + 1 SET m = {'done': true} WHERE m.done IS MISSING",
  'SET n = n + 1 SET copy = n WHERE copy IS MISSING',
  'SET n = n + 1 SET v = 3 WHERE v < 3 AND n > 0',
])('[M7] %s is taken', (rest) => expect(update(rest).update).toBeDefined());

test('[M7] a random statement that is taken does the same twice as once, and is printed with its meaning', () => {
  const random = new Prng(1);
  const pick = <T>(...all: T[]) => all[random.below(all.length)] as T;
  const path = () => pick('a', 'a', '"b ""x"', 'm', 'm.a', 'l', 'l[0]', 'l[1]', 'l[0].a');
  const constant = () => pick('1', '2', '[1]', "{'a': 1}", '<<1>>');
  const operand = () => pick<() => string>(path, constant)();
  const value = () =>
    pick(
      operand(),
      `${path()} + 1`,
      `1 - (${path()} - 1)`,
      `list_append(${path()}, [1])`,
      `if_not_exists(${path()}, ${operand()})`,
    );
  const action = (at = path()) =>
    pick(
      `SET ${at} = ${value()}`,
      `SET ${at} = ${constant()}`,
      `REMOVE ${at}`,
      `SET ${at} = set_delete(${at}, <<1>>)`,
    );
  const term = (): string =>
    pick(
      () => `${path()} ${pick('=', '=', '<>')} ${operand()}`,
      () => `${path()} IS ${pick('', 'NOT ')}${pick('MISSING', 'MISSING', 'LIST')}`,
      () =>
        pick(
          `${path()} BETWEEN 1 AND 2`,
          `size(${path()}) < 2`,
          `${path()} IN [1, 2]`,
          '1 IS NULL',
        ),
      () => `NOT (${term()})`,
      () => `(${term()} ${pick('AND', 'OR')} ${term()})`,
    )();
  const [one, two] = [{ N: '1' }, { N: '2' }];
  const typed = () =>
    pick<object>(
      one,
      one,
      two,
      { L: [] },
      { L: [{ NS: ['1'] }, { NS: ['1'] }, one] },
      { L: [{ M: { a: one } }] },
      { M: { a: one } },
    );
  const run = ({ where, update: actions = [] }: Statement, item: Item) => {
    const result = meets(where, item) ? applyUpdate(actions, item, item) : undefined;
    return (result?.ok && result.item) || item;
  };
  let changed = 0;
  for (let i = 0; i < 4_000; i++) {
    const text = `${action()} ${pick('', action())} WHERE ${term()}`;
    let statement: Statement;
    try {
      statement = update(text);
    } catch {
      continue;
    }
    const printed = statement.printed();
    const again = new Statement(printed.text, printed.parameters);
    for (let j = 0; j < 12; j++) {
      const names = ['a', 'b "x', 'm', 'l'].filter(() => random.below(4) > 0);
      const item = itemOf(Object.fromEntries(names.map((name) => [name, typed()])));
      const once = run(statement, item);
      const texts = [run(statement, once), run(again, item)].map(attributeMapText);
      expect(texts, text).toEqual(Array(2).fill(attributeMapText(once)));
      if (once === item) continue;
      changed++;
      expect(statement.hasLeft(once), text).toBe(true);
      expect(statement.ends(statement.where) && meets(statement.where, once), text).toBe(false);
    }
  }
  expect(changed).toBeGreaterThan(2_000);
});
