import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { toHex, utf8, utf8Text } from '../../../src/base/bytes/index.ts';
import {
  type AttributeValue,
  attributeMapText,
  type CompactItem,
  encodeStoredItem,
  ItemView,
  isSameItem,
  pack,
  packInput,
  packVector,
  parseAttributeMap,
  sizeOfValue,
} from '../../../src/state/item/index.ts';
import { NumberList } from '../../../src/state/item/number-list.ts';
import { Prng } from '../../support/prng.ts';
import { item, numberText, runs } from './arbitraries.ts';

function bytesOf(compact: CompactItem | undefined) {
  if (!compact) return undefined;
  const { layout, values, jsonLength, size } = compact;
  return { layout: toHex(layout.bytes), values: toHex(values), jsonLength, size };
}

/** What the parser makes of the JSON. Undefined: it refuses it. */
function parsed(json: Uint8Array): CompactItem | undefined {
  try {
    const text = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(json);
    const result = parseAttributeMap(JSON.parse(text));
    return result.ok ? pack(encodeStoredItem(result.value)) : undefined;
  } catch {
    return undefined;
  }
}

/** Returns whether the packer has taken the JSON. If so, it must agree with the parser. */
function isPacked(given: string | Uint8Array): boolean {
  const json = typeof given === 'string' ? utf8(given) : given;
  const packed = packInput(json, 0);
  if (packed)
    expect(bytesOf(packed.item), utf8Text(json.subarray(0, 999))).toEqual(
      bytesOf(parsed(json.subarray(0, packed.end))),
    );
  return packed !== undefined;
}

const escapeOf = (unit: string) => unit.charCodeAt(0).toString(16).padStart(4, '0');
const reversedSets = (name: string, value: unknown) =>
  /^[SNB]S$/.test(name) && Array.isArray(value) ? value.toReversed() : value;

const DIALECTS: Record<string, (json: unknown) => string> = {
  JavaScript: (json) => JSON.stringify(json),
  Python: (json) =>
    JSON.stringify(json, reversedSets, 1)
      .replaceAll(/(,?)\n */g, (_, comma) => comma && ', ')
      .replaceAll(/[^ -~]/g, (unit) => `\\u${escapeOf(unit)}`),
  'PHP, Go and .NET': (json) =>
    JSON.stringify(json)
      .replaceAll('/', '\\/')
      .replaceAll(/[<>&+\u2028]/g, (unit) => `\\u${escapeOf(unit).toUpperCase()}`),
  'an editor': (json) => JSON.stringify(json, undefined, '\t').replaceAll('\n', ' \r\n'),
};

test.each(Object.entries(DIALECTS))(
  '[V3] every item is packed as %s writes it',
  async (_, write) => {
    await fc.assert(
      fc.property(item, (one) => isPacked(write(JSON.parse(attributeMapText(one))))),
      runs(400),
    );
  },
);

test('[V3] a number is packed in its canonical form, or left to the parser if it is invalid', async () => {
  const written = fc.oneof(numberText, fc.string({ unit: fc.constantFrom(...'00019.-e') }));
  await fc.assert(
    fc.property(written, (N) => {
      const json = JSON.stringify({ a: { N }, b: { NS: [N] } });
      expect(isPacked(json)).toBe(parsed(utf8(json)) !== undefined);
    }),
    runs(2_000),
  );
});

test('[V3] the packer takes no damaged JSON for another item than the parser does', async () => {
  const random = new Prng(74);
  const bytes = [...utf8('{}[]",:\\ \n0.-eudSNBLM='), 0, 0x80, 0xa0, 0xc2, 0xe0, 0xed, 0xf4];
  const long = { S: `${'plain text '.repeat(12)}\u{1f600} and more` };
  let taken = 0;
  for (const one of await fc.sample(item, runs(300))) {
    for (const write of Object.values(DIALECTS)) {
      const json = utf8(write({ ...JSON.parse(attributeMapText(one)), long }));
      for (let i = 0; i < 8; i++) {
        const changed = [...json];
        const added = random.below(3) > 0 ? [bytes[random.below(bytes.length)] as number] : [];
        changed.splice(random.below(json.length), random.below(2), ...added);
        if (isPacked(Uint8Array.from(changed))) taken++;
      }
    }
  }
  expect(taken).toBeGreaterThan(1_000);
  expect(taken).toBeLessThan(8_000);
});

const NULL = '{"NULL":true}';
const withNames = (...names: string[]) => `{${names.map((name) => `"${name}":${NULL}`)}}`;
const many = Array.from({ length: 40_000 }, (_, i) => `n${i}`);
const nested = (levels: number) =>
  `{"a":${'{"L":['.repeat(levels - 1)}${NULL}${']}'.repeat(levels - 1)}}`;

test.each([
  ['lone surrogates', true, '{"\\ud800":{"S":"\\udc00\\ud800\\u0041\\ud800"}}'],
  ['numbers as names, in their order', true, withNames('2', '10', 'a', '07', '4294967295')],
  ['40 000 names', true, withNames(...many)],
  ['the longest name', true, withNames('\\n'.repeat(65_535))],
  ['32 levels', true, nested(32)],
  ['33 levels', false, nested(33)],
  ['a name that is too long', false, withNames('n'.repeat(65_536))],
  ['an empty name', false, withNames('')],
  ['a name that comes twice', false, `{"m":{"M":${withNames('a', 'b', '\\u0061')}}}`],
  ['a repeat among many names', false, withNames(...many, 'n7')],
  ['a number as a name after another name', false, withNames('a', '4294967294')],
  ['an empty set', false, '{"a":{"SS":[]}}'],
  ['a number twice in a set', false, '{"a":{"NS":["1","1.0"]}}'],
  ['a false null', false, '{"a":{"NULL":false}}'],
  ['numbers that grow to megabytes', false, `{"a":{"L":[${many.map(() => '{"N":"1e125"}')}]}}`],
  ['a string of megabytes', false, `{"a":{"S":"${'x'.repeat(3_000_000)}"}}`],
  ['megabytes of lists', false, `{"a":{"L":[${'{"L":[]},'.repeat(900_000)}${NULL}]}}`],
])('[V3] an item with %s is packed: %s', (_, expected, json) => {
  expect(isPacked(json)).toBe(expected);
});

test('a view has the attributes of its item', async () => {
  await fc.assert(
    fc.property(item, (one) => {
      const view = new ItemView(pack(encodeStoredItem(one)) as CompactItem);
      const found = Array.from(
        view.keys(),
        (name) => [name, view.get(name) as AttributeValue] as const,
      );
      expect(attributeMapText(new Map(found))).toBe(attributeMapText(one));
      expect([new Map(view), view.size, view.has('absent')]).toEqual([one, one.size, false]);
      const visited: AttributeValue[] = [];
      view.forEach((value) => void visited.push(value));
      expect([[...view.values()], visited]).toEqual([[...one.values()], [...one.values()]]);
    }),
    runs(200),
  );
});

test('[Y2] compact items are the same in any order, and differ if values change places', () => {
  const line = (a: number, b: number) => [`"a":{"N":"${a}"}`, `"b":{"N":"${b}"}`];
  const itemOf = (...lines: string[][]) =>
    parsed(utf8(`{"l":{"L":[${lines.map((one) => `{"M":{${one}}}`)}]}}`)) as CompactItem;
  const first = itemOf(line(1, 2), line(3, 4));
  expect(isSameItem(first, itemOf(line(1, 2), line(3, 4).reverse()))).toBe(true);
  expect(isSameItem(first, itemOf(line(1, 2), line(4, 3)))).toBe(false);
  expect(isSameItem(first, itemOf(line(1, 2), line(3, 5)))).toBe(false);
});

test('[V3] a vector has the same size and floats as bytes and as decoded numbers', () => {
  const random = new Prng(3);
  const numbers = ['0', '-1', '100', '-100.01', '16777217', '16777219', '9'.repeat(32)];
  for (let i = 0; i < 5_000; i++) {
    const halfway = (2 ** 24 + 2 * random.below(2 ** 23) + 1) * 2 ** (random.below(40) - 36);
    numbers.push(halfway.toPrecision(1 + random.below(25)), String(-halfway));
  }
  const json = utf8(JSON.stringify({ v: { L: numbers.map((N) => ({ N })) } }));
  const view = new ItemView(parsed(json) as CompactItem);
  const [vector, list] = [view.get('v'), view.decoded.get('v')];
  if (!(vector instanceof NumberList) || list?.type !== 'L') throw new Error('it was decoded');
  expect(toHex(vector.floats())).toBe(toHex(packVector(list.value)));
  expect([sizeOfValue(vector), vector.value]).toEqual([sizeOfValue(list), list.value]);
});
