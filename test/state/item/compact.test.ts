import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { toHex, utf8, utf8Text } from '../../../src/base/bytes/index.ts';
import { InvariantError } from '../../../src/base/invariant/index.ts';
import { NEWEST_LEVEL } from '../../../src/base/levels/index.ts';
import {
  type AttributeValue,
  attributeMapText,
  CompactItem,
  decodeWithVector,
  encodeStoredItem,
  type Item,
  jsonLengthOf,
  Layout,
  PageCollector,
  type PageOperation,
  type Path,
  PathReader,
  pack,
  runWrite,
  type StoredItem,
  valueAt,
  type WriteOperation,
} from '../../../src/state/item/index.ts';
import { Prng } from '../../support/prng.ts';
import {
  attributeName,
  condition,
  denseCondition,
  denseItem,
  densePath,
  denseUpdate,
  item,
  path,
  projection,
  runs,
  update,
} from './arbitraries.ts';
import { item as itemOf, nested } from './build.ts';

const RETURNED = ['NONE', 'ALL_OLD', 'ALL_NEW', 'UPDATED_OLD', 'UPDATED_NEW'] as const;

function packed(stored: StoredItem): CompactItem {
  const compact = pack({ json: stored.json, size: stored.size });
  if (!compact) throw new Error(`${utf8Text(stored.json)} is not packed`);
  return compact;
}

function bytesOf({ layout, values, jsonLength, size }: CompactItem) {
  return { layout: toHex(layout.bytes), values: toHex(values), jsonLength, size };
}

const textOf = (alphabet: string, maxLength: number) =>
  fc.string({ unit: fc.constantFrom(...alphabet), maxLength, size: 'max' });

/** Strings on both sides of each bound of the format. */
const special = fc.oneof(
  textOf('0123456789.-:TZ+', 35),
  textOf('0123456789abcdef', 67),
  textOf('ab"\\\né', 140),
  fc.uuid(),
  fc
    .tuple(fc.uuid(), fc.nat(35), fc.constantFrom('-', 'A', 'g', '0'))
    .map(([id, at, other]) => id.slice(0, at) + other + id.slice(at + 1)),
);
const long = fc.oneof(
  special.map((value): AttributeValue => ({ type: 'S', value })),
  special.map((value): AttributeValue => ({ type: 'SS', value: [value] })),
  fc
    .uint8Array({ maxLength: 140, size: 'max' })
    .map((value): AttributeValue => ({ type: 'B', value })),
);
const varied: fc.Arbitrary<Item> = fc
  .tuple(item, fc.array(fc.tuple(fc.oneof(attributeName, special), long), { maxLength: 4 }))
  .map(([some, more]) => new Map([...some, ...more, ['m', { type: 'M', value: new Map(more) }]]));

test('[E4] the JSON of any item comes back byte for byte', async () => {
  const property = fc.property(fc.oneof(item, varied), (attributes) => {
    const stored = encodeStoredItem(attributes);
    expect(utf8Text(packed(stored).json)).toBe(utf8Text(stored.json));
  });
  await fc.assert(property, runs(600));
});

test('[E4] the format is the one that replicas have stored', () => {
  const stored = encodeStoredItem(
    itemOf({
      s: { S: 'x"y' },
      n: { N: '-1.5' },
      d: { S: '2026-01-02' },
      h: { S: 'abc' },
      u: { S: '00112233-4455-6677-8899-aabbccddeeff' },
      b: { B: 'AQI=' },
      l: { L: [{ M: { a: { BOOL: true } } }, { M: {} }, { M: { a: { NULL: true } } }] },
      t: { NS: ['7'] },
    }),
  );
  expect(bytesOf(packed(stored))).toMatchObject({
    layout: '100173016e01640168017501620 16c0174 020161 00'.replaceAll(' ', ''),
    values:
      '04785c2279 83b1a5 692026b01b02 a2abc0 e000112233445566778899aabbccddeeff e6020102 ea0beb0201e1eb0102eb0201e3 e8028070'.replaceAll(
        ' ',
        '',
      ),
  });
});

test.each([
  ['a text of 400 KB', { a: { S: '\u0001'.repeat(409_000) } }],
  ['a binary of 400 KB', { a: { B: Buffer.alloc(409_000, 0xfb).toString('base64') } }],
  ['32 levels', { a: nested(32, 'M'), b: nested(32, 'L') }],
  ['a name of 64 KB', { ['\u0001'.repeat(65_535)]: { NULL: true } }],
  ['80 000 empty maps', { a: { L: Array(80_000).fill({ M: {} }) } }],
  [
    '20 000 shapes',
    { a: { L: Array.from({ length: 20_000 }, (_, i) => ({ M: { [`k${i}`]: { N: '1E125' } } })) } },
  ],
])('[E4] %s', (_, json) => {
  const whole = itemOf(json);
  const stored = encodeStoredItem(whole);
  const compact = packed(stored);
  expect(Buffer.from(compact.json).equals(stored.json)).toBe(true);
  const read = PathReader.ofNames([...whole.keys(), ...'cdefghijk']).read(compact);
  expect(Buffer.from(encodeStoredItem(read).json).equals(stored.json)).toBe(true);
});

test('[E4] bytes that are no item are packed exactly, or not at all', async () => {
  const random = new Prng(5);
  let kept = 0;
  for (const attributes of await fc.sample(varied, runs(150))) {
    for (let i = 0; i < 30; i++) {
      const whole = encodeStoredItem(attributes).json;
      const json = whole.slice(0, i < 5 ? random.below(whole.length) : undefined);
      json[random.below(json.length)] = utf8('{}[]",:\\=SNBLM A')[random.below(16)] as number;
      const compact = pack({ json, size: 1 });
      if (compact) expect(toHex(compact.json)).toBe(toHex(json));
      else kept++;
    }
  }
  expect(kept).toBeGreaterThan(1_000);
});

test('[E4] damaged bytes that pass the checksum end in an error or in as much JSON as they claim', async () => {
  const random = new Prng(6);
  const reader = new PathReader([['a', 'b'], ['b', 1], ['c'], ['m']]);
  let refused = 0;
  for (const attributes of await fc.sample(varied, runs(150))) {
    const { layout, values, jsonLength } = packed(encodeStoredItem(attributes));
    for (let i = 0; i < 30; i++) {
      const parts = [
        layout.bytes.slice(),
        values.slice(0, i < 5 ? random.below(values.length) : undefined),
      ] as const;
      const hit = parts[i % 2] as Uint8Array;
      hit[random.below(hit.length || 1)] =
        i % 3 === 0 ? 0xe0 + random.below(32) : random.below(256);
      const bad = new CompactItem(1, jsonLength, new Layout(parts[0]), parts[1]);
      for (const read of [() => expect(bad.json.length).toBe(jsonLength), () => reader.read(bad)]) {
        try {
          read();
        } catch (error) {
          // A string may have got an escape that JSON does not have.
          if (!(error instanceof InvariantError || error instanceof SyntaxError)) throw error;
          refused++;
        }
      }
    }
  }
  expect(refused).toBeGreaterThan(1_000);
});

test('a reader finds at each of its paths what the whole item has there', async () => {
  const paths = fc.array(fc.oneof(path, densePath), { maxLength: 14 });
  const property = fc.property(fc.oneof(varied, denseItem), paths, (attributes, some) => {
    const all: Path[] = [...some, ...[...attributes.keys()].slice(3).map((name): Path => [name])];
    const read = new PathReader(all).read(packed(encodeStoredItem(attributes)));
    for (const one of all) expect(valueAt(read, one)).toEqual(valueAt(attributes, one));
  });
  await fc.assert(property, runs(500));
});

test('an item with a vector is decoded like its JSON, also between the conversions of other items', async () => {
  const element = fc.oneof(
    { weight: 30, arbitrary: fc.integer().map((n) => ({ N: `${n}E-${Math.abs(n) % 24}` })) },
    fc.constantFrom({ N: '1E125' }, { S: '12' }),
  );
  const property = fc.property(varied, fc.array(element), (attributes, L) => {
    const whole = new Map([
      ...attributes,
      ...itemOf({ v: { L }, after: { M: { k: { S: 'x' } } } }),
    ]);
    const stored = encodeStoredItem(whole);
    const compact = packed(stored);
    expect(attributeMapText(decodeWithVector(compact))).toBe(attributeMapText(whole));
    expect(utf8Text(compact.json)).toBe(utf8Text(stored.json));
  });
  await fc.assert(property, runs(200));
});

const KINDS = [
  ['any', item, update, condition],
  ['dense', denseItem, denseUpdate, denseCondition],
] as const;

test.each(KINDS)(
  '[S5] a write has the same response, size, work and effect on both forms: %s items',
  async (_, items, updates, conditions) => {
    const common = {
      condition: fc.option(conditions, { nil: undefined, freq: 2 }),
      returnItemOnConditionFailure: fc.boolean(),
    };
    const operations = fc.oneof(
      {
        weight: 8,
        arbitrary: fc.record({
          ...common,
          kind: fc.constant('update'),
          key: fc.constant(new Map()),
          update: updates,
          returnValues: fc.constantFrom(...RETURNED),
        }),
      },
      fc.record({
        ...common,
        kind: fc.constantFrom('put', 'delete'),
        item: items.map(encodeStoredItem),
        returnValues: fc.constant('ALL_OLD'),
      }),
    ) as fc.Arbitrary<WriteOperation>;
    let spliced = 0;
    const resultOn = (stored: StoredItem, operation: WriteOperation) => {
      const meter = { steps: 0 };
      const { outcome, effect } = runWrite(operation, stored, NEWEST_LEVEL, meter);
      const next = effect?.kind === 'put' ? effect.item : undefined;
      if (next instanceof CompactItem) {
        expect(bytesOf(next)).toEqual(bytesOf(packed(next)));
        spliced++;
      }
      const written = next && [utf8Text(next.json), next.size, jsonLengthOf(next)];
      return { outcome, steps: meter.steps, kind: effect?.kind, written };
    };
    const property = fc.property(items, operations, (attributes, operation) => {
      const stored = encodeStoredItem(attributes);
      expect(resultOn(packed(stored), operation)).toEqual(resultOn(stored, operation));
    });
    await fc.assert(property, runs(3_000));
    expect(spliced).toBeGreaterThan(30);
  },
);

test.each(KINDS)(
  'a page has the same items, counts, size and work on both forms: %s items',
  async (_, items, __, conditions) => {
    const optional = <T>(arbitrary: fc.Arbitrary<T>) =>
      fc.option(arbitrary, { nil: undefined, freq: 3 });
    const names = fc.uniqueArray(attributeName).map((all) => all.map((name): Path => [name]));
    const index = fc.record({
      id: fc.constant(2),
      attributes: optional(names),
      fetches: fc.boolean(),
    });
    const asked = fc.record({
      filter: optional(conditions),
      projection: optional(projection),
      index: optional(index),
      countOnly: fc.nat(5).map((n) => n === 0),
    });
    const none = new Uint8Array(0);
    const range = { from: none, to: none, reverse: false, limit: 9, maxBytes: 1e6, budget: 1e6 };
    const pageOf = (all: readonly StoredItem[], operation: PageOperation) => {
      const collector = new PageCollector(operation);
      for (const stored of all) collector.add(stored);
      return collector.finish(undefined);
    };
    const property = fc.property(fc.array(items, { maxLength: 4 }), asked, (all, some) => {
      const stored = all.map(encodeStoredItem);
      const operation = { ...range, ...some };
      expect(pageOf(stored.map(packed), operation)).toEqual(pageOf(stored, operation));
    });
    await fc.assert(property, runs(400));
  },
);

test('[S5] an update that keeps the names of maps keeps the layout, and a write of the same item has no effect', () => {
  const line = (n: string) => ({ M: { n: { N: n } } });
  const current = packed(encodeStoredItem(itemOf({ lines: { L: [line('1')] }, a: { S: 'x' } })));
  const plain = {
    condition: undefined,
    returnItemOnConditionFailure: false,
    returnValues: 'NONE',
  } as const;
  const setting = (at: Path, json: unknown) => {
    const value = { kind: 'value', value: itemOf({ v: json }).get('v') as AttributeValue } as const;
    const update = [{ kind: 'set', path: at, value }] as const;
    return runWrite({ ...plain, kind: 'update', key: new Map(), update }, current, NEWEST_LEVEL)
      .effect;
  };
  const effect = setting(['lines', 1], line('2'));
  expect(effect?.kind === 'put' && (effect.item as CompactItem).layout).toBe(current.layout);
  expect(setting(['a'], { S: 'x' })).toBeUndefined();
  const again = {
    ...plain,
    kind: 'put',
    item: { json: current.json, size: current.size },
  } as const;
  expect(runWrite(again, current, NEWEST_LEVEL).effect).toBeUndefined();
});

test('[S5] a legacy condition may name more attributes than a function takes arguments', () => {
  const terms = Array.from(
    { length: 150_000 },
    () => ({ kind: 'attribute_not_exists', path: ['b'] }) as const,
  );
  const operation: WriteOperation = {
    kind: 'delete',
    condition: { kind: 'and', terms },
    returnItemOnConditionFailure: false,
    returnValues: 'NONE',
  };
  const stored = encodeStoredItem(itemOf({ a: { S: 'x'.repeat(4096) } }));
  for (const current of [stored, packed(stored)])
    expect(runWrite(operation, current, NEWEST_LEVEL).effect).toEqual({ kind: 'delete' });
});
