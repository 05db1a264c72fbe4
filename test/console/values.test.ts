import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { previewOf } from '../../console/src/data/values/preview.ts';
import { itemText, parseItem } from '../../console/src/data/values/text.ts';
import { changedNames, fromWire, toWire } from '../../console/src/data/values/wire.ts';
import { item as anyItem, runs } from '../state/item/arbitraries.ts';

test.each(['plain', 'typed'] as const)(
  'an item comes back unchanged from %s JSON',
  async (notation) => {
    const property = fc.property(anyItem, (item) => {
      const parsed = parseItem(itemText(item, notation), notation, []);
      expect(parsed.item).toEqual(item);
      expect(changedNames(item, fromWire(toWire(item)))).toEqual([]);
    });
    await fc.assert(property, runs(200));
  },
);

test('a map that looks like a tag stays a map', () => {
  for (const name of ['$set', '$binary', '$map', '__proto__', 'toAttributeValue']) {
    const item = fromWire({ [name]: { M: { [name]: { M: { [name]: { S: 'AA==' } } } } } });
    expect(parseItem(itemText(item, 'plain'), 'plain', []).item).toEqual(item);
  }
});

test.each([
  ['{"pk": "a",\n "n": 1,}', 'Line 2, column 9: expected a name'],
  ['{"pk": "a"} x', 'expected nothing more'],
  ['{"pk": "a", "n": 1, "n": 2}', 'The name "n" occurs twice'],
  ['[]', 'An item is an object'],
  ['5', 'An item is an object'],
  ['{}', 'The key "pk" is missing'],
  ['{"pk": 1}', 'has the type N, and the table needs S'],
  [`{"pk": "a", "n": ${'1'.repeat(39)}}`, '38 significant digits'],
  ['{"pk": "a", "s": {"$set": []}}', 'one or more'],
  ['{"pk": "a", "s": {"$set": [1, "a"]}}', 'one or more'],
  ['{"pk": "a", "s": {"$set": [1, 1.0]}}', 'duplicates'],
  ['{"pk": "a", "b": {"$binary": "a"}}', 'Base64'],
  [`{"pk": "a", "s": "${'x'.repeat(409_600)}"}`, 'the limit is 409600'],
])('a text that is no item gets a reason (%#)', (text, reason) => {
  const keys = [{ name: 'pk', type: 'S', bytesMax: 2048, isOfIndex: false }] as const;
  expect(parseItem(text, 'plain', keys).problem).toContain(reason);
});

test('a preview is short, and says that it is cut', () => {
  const long = 'x'.repeat(100_000);
  const values = [{ S: long }, { L: Array(50_000).fill({ N: '1' }) }, { M: { a: { SS: [long] } } }];
  for (const value of fromWire({ ...values }).values())
    expect(previewOf(value)).toMatch(/^.{160}…$/);
  const [small] = fromWire({ a: { M: { b: { L: [{ S: 'c' }, { NULL: true }] } } } }).values();
  expect(small && previewOf(small)).toBe('{b: ["c", null]}');
});
