import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { ByteReader, ByteWriter, MalformedError } from '../../../src/base/bytes/index.ts';
import {
  type AttributeValue,
  applyUpdate,
  type Condition,
  ConditionEvaluator,
  compareText,
  encodeStoredItem,
  ITEM_STEPS_MAX,
  type Item,
  type Operand,
  type Path,
  projector,
  readCondition,
  runWrite,
  type SetValue,
  type Update,
  valueAt,
  valuesAt,
  writeCondition,
} from '../../../src/state/item/index.ts';
import { includesEach } from '../../../src/state/item/search.ts';
import { ruleLevel } from '../../../src/state/rules/index.ts';
import { denseCondition, denseItem, densePath, runs } from './arbitraries.ts';
import { at, evaluateCondition, sizeOfPath, value } from './build.ts';
import { naivelyMeets } from './naive.ts';

const times = <T>(length: number, make: (i: number) => T): T[] =>
  Array.from({ length }, (_, i) => make(i));
const S = (text: string): AttributeValue => ({ type: 'S', value: text });
const N = (number: number): AttributeValue => ({ type: 'N', value: String(number) });
const B = (text: string): AttributeValue => ({ type: 'B', value: Buffer.from(text) });
const L = (elements: AttributeValue[]): AttributeValue => ({ type: 'L', value: elements });
const given = (one: AttributeValue): Operand => ({ kind: 'value', value: one });
const itemOf = (attributes: Record<string, AttributeValue>): Item =>
  new Map(Object.entries(attributes));
const largeMap = (entries = 20_000): AttributeValue => ({
  type: 'M',
  value: new Map(times(entries, (i) => [`k${i}`, N(1)])),
});

const all = (length: number, term: (i: number) => Condition): Condition => ({
  kind: 'and',
  terms: times(length, term),
});
const equal = (left: Operand, right: Operand): Condition => ({
  kind: 'compare',
  comparator: '=',
  left,
  right,
});
const lacks = (name: string, member: AttributeValue): Condition => ({
  kind: 'not',
  term: { kind: 'contains', operand: at(name), member: given(member) },
});

function evaluated(condition: Condition, item: Item) {
  const evaluator = new ConditionEvaluator(condition, ITEM_STEPS_MAX);
  return { result: evaluator.evaluate(item), steps: evaluator.steps };
}

function encoded(condition: Condition, refersBack: boolean): Uint8Array {
  const writer = new ByteWriter();
  writeCondition(writer, condition, refersBack);
  return writer.take();
}

/** Counts how often the code under test looks at an element of the arrays and maps that it is given. */
class Visits {
  count = 0;

  array<T>(elements: T[]): T[] {
    return new Proxy(elements, {
      get: (target, key) => {
        this.count++;
        return Reflect.get(target, key);
      },
    });
  }

  value(one: AttributeValue): AttributeValue {
    return new Proxy(one, {
      get: (target, key) => {
        if (key === 'type') this.count++;
        return Reflect.get(target, key);
      },
    });
  }

  item(attributes: Item): Item {
    const counted = new Map(attributes);
    counted.get = (name) => {
      this.count++;
      return attributes.get(name);
    };
    return counted;
  }
}

const LONG = 'a'.repeat(390_000);
const HALF = 'a'.repeat(190_000);

/** Every search passes all elements, since maps are not indexed. */
const EXPENSIVE = {
  item: itemOf({ a: L(times(30_000, () => largeMap(1))) }),
  condition: all(150, (i) => lacks('a', value({ M: { k0: { N: String(i + 2) } } }))),
};

describe('the work of a condition', () => {
  const map = given(largeMap());
  const cases: [name: string, item: Item, condition: Condition, steps: number][] = [
    [
      '300 comparisons of two large maps',
      itemOf({ a: largeMap(), b: largeMap() }),
      all(300, () => equal(at('a'), at('b'))),
      495_580,
    ],
    [
      '300 comparisons of a large map with a value',
      itemOf({ a: largeMap() }),
      all(300, () => equal(at('a'), map)),
      491_980,
    ],
    [
      'IN with 100 large operands, 12 times',
      itemOf({ a: L([largeMap(), N(1)]), b: L([largeMap(), N(2)]) }),
      all(12, () => ({
        kind: 'not',
        term: { kind: 'in', operand: at('a'), candidates: times(100, () => at('b')) },
      })),
      528_236,
    ],
    [
      '150 different searches in a long string',
      itemOf({ a: S(LONG) }),
      all(150, (i) => lacks('a', S(`${'a'.repeat(i)}b`))),
      3_999_580,
    ],
    [
      '150 searches for a long string',
      itemOf({ a: S(LONG) }),
      all(150, () => lacks('a', S(`${'a'.repeat(5_000)}b${'a'.repeat(5_000)}`))),
      6_408_996,
    ],
    [
      '150 different searches for long strings',
      itemOf({ a: S(LONG) }),
      all(150, (i) => lacks('a', S(`${'a'.repeat(1_000)}b${'a'.repeat(i)}`))),
      7_547_588,
    ],
    [
      '150 different searches in a long binary',
      itemOf({ a: B(LONG) }),
      all(150, (i) => lacks('a', B(`${'a'.repeat(i)}b`))),
      4_790_906,
    ],
    [
      '150 different searches in a long list',
      itemOf({ a: L(times(100_000, (i) => N(i % 100))) }),
      all(150, (i) => lacks('a', N(100 + i))),
      3_206_580,
    ],
    [
      '150 different searches in a large set',
      itemOf({ a: { type: 'NS', value: times(90_000, String) } }),
      all(150, (i) => lacks('a', N(-1 - i))),
      65_956,
    ],
    [
      'BETWEEN, begins_with and size of long strings, 100 times',
      itemOf({ a: S(`${HALF}a`), b: S(`${HALF}b`), c: S('c') }),
      all(100, () => ({
        kind: 'and',
        terms: [
          { kind: 'between', operand: at('b'), low: at('a'), high: at('c') },
          { kind: 'not', term: { kind: 'begins_with', operand: at('a'), prefix: at('b') } },
          equal(sizeOfPath('a'), sizeOfPath('b')),
        ],
      })),
      80_518,
    ],
  ];

  // The numbers are rules of the state machine. If one changes, replicas of two builds refuse different writes.
  test.each(cases)('[S7] [V3] %s fits the budget', (_, item, condition, steps) => {
    expect(evaluated(condition, item)).toEqual({ result: true, steps });
  });

  test('[S7] does not depend on whether equal values are one object', () => {
    const shared = given(largeMap(3_000));
    const condition = all(30, () => equal(at('a'), shared));
    const item = itemOf({ a: largeMap(3_000) });
    for (const refersBack of [false, true]) {
      const decoded = readCondition(new ByteReader(encoded(condition, refersBack)));
      expect(evaluated(decoded, item)).toEqual(evaluated(condition, item));
    }
  });

  test('[S7] [V3] a write beyond the budget is refused from its level on, and soon', () => {
    const { item, condition } = EXPENSIVE;
    expect(evaluated(condition, item).steps).toBeLessThan(1.1 * ITEM_STEPS_MAX);
    const operation = {
      kind: 'delete',
      condition,
      returnValues: 'NONE',
      returnItemOnConditionFailure: false,
    } as const;
    const [stored, level] = [encodeStoredItem(item), ruleLevel('work-budget')];
    expect(runWrite(operation, stored, level)).toEqual({
      outcome: { kind: 'invalid', message: expect.stringContaining('too expensive to evaluate') },
      effect: undefined,
    });
    expect(runWrite(operation, stored, level - 1).effect).toEqual({ kind: 'delete' });
  });

  test('[DB22] remembered results are those of a naive evaluator', async () => {
    // The first term takes so many steps that results are remembered for the others.
    const costly = lacks('long', S('b'));
    const long = S('a'.repeat(20_000));
    const terms = fc.array(denseCondition, { minLength: 8, maxLength: 16 });
    await fc.assert(
      fc.property(terms, denseItem, (conditions, one) => {
        const expected = conditions.map(
          (term): Condition => (naivelyMeets(term, one) ? term : { kind: 'not', term }),
        );
        const whole: Condition = { kind: 'and', terms: [costly, ...expected, ...expected] };
        expect(evaluateCondition(whole, new Map([...one, ['long', long]]))).toBe(true);
      }),
      runs(300),
    );
  });

  test('[DB22] many searches in one string, binary or list find what single ones find', async () => {
    const word = (maxLength: number) => fc.string({ unit: fc.constantFrom(...'abé😀'), maxLength });
    await fc.assert(
      fc.property(word(60), fc.array(word(6), { minLength: 12, maxLength: 30 }), (text, parts) => {
        const found = parts.map((part) => text.includes(part));
        expect(includesEach(text, parts)).toEqual(found);
        const padded = text + '-'.repeat(20_000);
        const elements = [...parts.filter((_, i) => found[i]).map(S), ...times(9_000, N)];
        const item = itemOf({ s: S(padded), b: B(padded), l: L(elements) });
        const terms = parts.flatMap((part, i) =>
          [lacks('s', S(part)), lacks('b', B(part)), lacks('l', S(part))].map(
            (term): Condition => (found[i] ? { kind: 'not', term } : term),
          ),
        );
        expect(evaluateCondition({ kind: 'and', terms }, item)).toBe(true);
      }),
      runs(60),
    );
  });

  test('[J3] long strings are ordered wherever they differ', () => {
    for (const length of [0, 511, 512, 513, 1024, 5_000]) {
      const prefix = 'é'.repeat(length);
      expect(compareText(`${prefix}\uffff${prefix}`, `${prefix}😀${prefix}`)).toBeLessThan(0);
      expect(compareText(`${prefix}a`, prefix)).toBeGreaterThan(0);
    }
  });
});

describe('repeated names and values', () => {
  const [name, text] = ['n'.repeat(1_000), given(S('v'.repeat(1_000)))];
  const other = given(S('w'.repeat(100)));
  const condition = all(100, (i) =>
    equal({ kind: 'path', path: [name, i, 'short'] }, [text, given(N(i)), other][i % 3] as Operand),
  );

  test('[S7] are encoded once, and as copies for builds that know no references', () => {
    const [short, copied] = [encoded(condition, true), encoded(condition, false)];
    expect(short.length).toBeLessThan(4_500);
    expect(copied.length).toBeGreaterThan(130_000);
    for (const bytes of [short, copied]) {
      expect(readCondition(new ByteReader(bytes))).toEqual(condition);
    }
  });

  test('[S7] a reference to nothing is malformed', () => {
    const bytes = encoded(equal(text, text), true);
    bytes[bytes.length - 1] = 1;
    expect(() => readCondition(new ByteReader(bytes))).toThrow(MalformedError);
  });
});

describe('the work of updates and projections is bounded by the item', () => {
  const TOO_LARGE = { ok: false, message: expect.stringContaining('exceeded the maximum') };
  const appended = (first: SetValue, second: SetValue): Update => {
    let list = first;
    for (let i = 0; i < 280; i++) list = { kind: 'list_append', first: list, second };
    return [{ kind: 'set', path: ['x'], value: list }];
  };

  // Work that is repeated for each action would visit more than five million elements in each of these tests.
  const VISITS_MAX = 500_000;

  test('[S7] 280 appends to a long list', () => {
    const visits = new Visits();
    const item = itemOf({ a: L(visits.array(times(90_000, () => ({ type: 'NULL' })))) });
    const result = applyUpdate(appended(at('a'), given(L([N(1)]))), item, new Map());
    expect(result.ok).toBe(true);
    expect(visits.count).toBeLessThan(VISITS_MAX);
  });

  test('[S7] 280 appends of a large map', () => {
    const visits = new Visits();
    const element = visits.value(N(1));
    const map = new Map(times(20_000, (i) => [`k${i}`, element] as const));
    const item = itemOf({ a: L([{ type: 'M', value: map }]) });
    expect(applyUpdate(appended(at('a'), at('a')), item, new Map())).toMatchObject(TOO_LARGE);
    expect(visits.count).toBeLessThan(VISITS_MAX);
  });

  test('[S7] the deletion of a large set from 400 sets', () => {
    const visits = new Visits();
    const set: AttributeValue = { type: 'NS', value: visits.array(times(60_000, String)) };
    const item = new Map(times(400, (i) => [`s${i}`, value({ NS: ['59999', '70000'] })] as const));
    const update: Update = [...item.keys()].map((name) => ({
      kind: 'delete',
      path: [name],
      value: set,
    }));
    expect(applyUpdate(update, item, new Map()).ok).toBe(true);
    expect(visits.count).toBeLessThan(VISITS_MAX);
  });

  test('[S7] 2 000 paths in a small item', () => {
    const visits = new Visits();
    const paths = times(2_000, (i): Path => (i % 2 ? [`a${i}`] : ['l', i]));
    const item = itemOf({ a7: N(7), l: L([N(0), N(1)]), a3: N(3) });
    const [project, valuesIn] = [projector(paths), valuesAt(paths)];
    expect([...project(item)]).toEqual([
      ['l', L([N(0)])],
      ['a3', N(3)],
      ['a7', N(7)],
    ]);
    const counted = visits.item(new Map([...item, ['l', L(visits.array([N(0), N(1)]))]]));
    expect([project(counted).size, valuesIn(counted).length]).toEqual([3, 3]);
    expect(visits.count).toBeLessThan(50);
  });

  test('[S7] the values at many paths are those at each of them', async () => {
    await fc.assert(
      fc.property(fc.array(densePath, { maxLength: 20 }), denseItem, (paths, item) => {
        const expected = paths.map((path, i) => [i, valueAt(item, path)]).filter(([, one]) => one);
        expect(valuesAt(paths)(item)).toEqual(expected);
      }),
      runs(300),
    );
  });
});
