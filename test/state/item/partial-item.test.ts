import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  encodeStoredItem,
  type Item,
  runWrite,
  type UpdateOperation,
} from '../../../src/state/item/index.ts';
import { PARTIAL_BYTES_MIN } from '../../../src/state/item/partial-item.ts';
import { ruleLevel } from '../../../src/state/rules/index.ts';
import {
  condition,
  denseCondition,
  denseItem,
  denseUpdate,
  item,
  runs,
  text,
  update,
} from './arbitraries.ts';

const LEVEL = ruleLevel('partial-updates');
const RETURNED = ['NONE', 'ALL_OLD', 'ALL_NEW', 'UPDATED_OLD', 'UPDATED_NEW'] as const;
const PLAIN = { kind: 'update', key: new Map(), returnItemOnConditionFailure: true } as const;

/** Puts a long string among the attributes, whose quotes, backslashes and braces must be skipped. */
function padded(attributes: Item, position: number, filler: string): Item {
  const entries = [...attributes];
  const value = `${filler}\\"}{`.repeat(Math.ceil(PARTIAL_BYTES_MIN / 4)) + filler;
  entries.splice(position, 0, ['the "padding"\\', { type: 'S', value }]);
  return new Map(entries);
}

test.each([
  ['any', item, update, condition],
  ['dense', denseItem, denseUpdate, denseCondition],
] as const)(
  '[S5] a write that parses only what it names equals one that parses all: %s items',
  async (_, items, updates, conditions) => {
    const operations = fc.record({
      update: updates,
      condition: fc.option(conditions, { nil: undefined, freq: 2 }),
      returnValues: fc.constantFrom(...RETURNED),
    });
    await fc.assert(
      fc.property(items, fc.nat(6), text, operations, (attributes, position, filler, drawn) => {
        const stored = encodeStoredItem(
          padded(attributes, position, filler.slice(0, 3).replace(/[\ud800-\udfff]/g, '')),
        );
        const operation: UpdateOperation = { ...PLAIN, ...drawn };
        const [partial, whole] = [LEVEL, LEVEL - 1].map((level) =>
          JSON.stringify(runWrite(operation, stored, level), (_, value) =>
            value instanceof Uint8Array ? Buffer.from(value).toString('latin1') : value,
          ),
        );
        expect(partial).toBe(whole);
      }),
      runs(500),
    );
  },
);

test('[S5] the limit of an item counts the attributes that were skipped', () => {
  const stored = encodeStoredItem(new Map([['a', { type: 'S', value: 'x'.repeat(409_000) }]]));
  const outcomeOf = (length: number) => {
    const value = { kind: 'value', value: { type: 'S', value: 'y'.repeat(length) } } as const;
    const update = [{ kind: 'set', path: ['b'], value }] as const;
    return runWrite({ ...PLAIN, update, condition: undefined, returnValues: 'NONE' }, stored, LEVEL)
      .outcome;
  };
  expect(outcomeOf(598)).toMatchObject({ kind: 'written', sizeAfter: 409_600 });
  expect(outcomeOf(599)).toEqual({
    kind: 'invalid',
    message: 'Item size to update has exceeded the maximum allowed size',
  });
});

test('[S7] an update cannot grow the JSON of an item beyond 4 MiB, but may shrink it', () => {
  const numbers = (length: number) =>
    ({
      type: 'L',
      value: Array(length).fill({ type: 'N', value: `1${'0'.repeat(125)}` }),
    }) as const;
  const outcomeOf = (from: number, to: number, level: number) => {
    const update = [
      { kind: 'set', path: ['a'], value: { kind: 'value', value: numbers(to) } },
    ] as const;
    const stored = encodeStoredItem(new Map([['a', numbers(from)]]));
    return runWrite({ ...PLAIN, update, condition: undefined, returnValues: 'NONE' }, stored, level)
      .outcome.kind;
  };
  expect(outcomeOf(1, 40_000, LEVEL)).toBe('invalid');
  expect(outcomeOf(1, 40_000, LEVEL - 1)).toBe('written');
  expect(outcomeOf(40_000, 39_000, LEVEL)).toBe('written');
});
