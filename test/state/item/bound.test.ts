import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { compareBytes, utf8 } from '../../../src/base/bytes/index.ts';
import { InvariantError } from '../../../src/base/invariant/index.ts';
import {
  afterInseparable,
  boundIn,
  boundKey,
  hashAfter,
  isBelow,
  isBound,
  lowestKeyFrom,
  makeItemKey,
  parseBound,
  separatingLength,
  shownRange,
  storageKey,
  storagePlace,
} from '../../../src/state/item/index.ts';

const HASH = '0123456789abcdef';
const keyOf = (partition: string, sort: Uint8Array) =>
  storageKey(7, makeItemKey(utf8(partition), sort));

/** Sort keys with long common prefixes, around the length that a bound may have. */
const sortKeys = fc
  .tuple(
    fc.constantFrom(0, 247, 248, 249, 250),
    fc.array(fc.constantFrom(0, 1, 255), { maxLength: 3 }),
  )
  .map(([shared, tail]) => Uint8Array.of(...new Uint8Array(shared).fill(255), ...tail));

test('[I12] a bound separates two entries exactly if they are not inseparable', async () => {
  const partitions = fc.constantFrom('open', 'p'.repeat(253), 'p'.repeat(254), 'p'.repeat(255));
  await fc.assert(
    fc.property(partitions, sortKeys, sortKeys, (partition, a, b) => {
      fc.pre(compareBytes(a, b) < 0);
      const [lower, upper] = [keyOf(partition, a), keyOf(partition, b)];
      const length = separatingLength(lower, upper);
      expect(length !== undefined).toBe(compareBytes(afterInseparable(lower, true), upper) <= 0);
      expect(compareBytes(afterInseparable(lower, false), upper)).toBeGreaterThan(0);
      if (length === undefined) return;
      const text = boundIn(upper, length);
      const bound = parseBound(text);
      const { hash } = storagePlace(lower);
      expect([isBelow(bound, hash, lower), isBelow(bound, hash, upper)]).toEqual([true, false]);
      expect([boundIn(lower, lower.length) < text, boundIn(upper, upper.length) < text]).toEqual([
        true,
        false,
      ]);
      expect(lowestKeyFrom(7, bound)).toEqual(boundKey(7, bound));
      expect(() => isBelow(bound, hash)).toThrow(InvariantError);
    }),
    { numRuns: 500 },
  );
});

test.each([
  [HASH, true],
  [`${HASH}000161`, true],
  [`${HASH}000161${'00'.repeat(253)}`, true],
  [`${HASH}000161${'00'.repeat(254)}`, false],
  [`${HASH}000261`, false],
  [`${HASH}0000`, false],
  [`${HASH}01`, false],
  [`${HASH}0001610`, false],
  [HASH.toUpperCase(), false],
  ['', false],
])('text %# is a bound or not', (text, expected) => {
  expect(isBound(text)).toBe(expected);
});

test('[I12] only the hashes of a range are shown', () => {
  expect(shownRange({ hashStart: `${HASH}000161`, hashEnd: '' })).toEqual({
    hashStart: HASH,
    hashEnd: '',
    startsInKey: true,
  });
  expect([hashAfter(`${HASH}000161`), hashAfter('f'.repeat(16))]).toEqual(['0123456789abcdf0', '']);
});
