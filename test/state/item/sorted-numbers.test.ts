import { expect, test, vi } from 'vitest';
import { SimRandom } from '../../../src/sim/index.ts';
import { compareNumbers, parseNumber } from '../../../src/state/item/number.ts';
import { sortedNumbers } from '../../../src/state/item/sets.ts';

test.each([3, 6, 15, 30])(
  'a large set of numbers with up to %i digits is in their order, and has none twice',
  (digits) => {
    const random = new SimRandom(digits, 'numbers');
    const draw = () => {
      const text = Array.from({ length: 1 + random.below(digits) }, () => random.below(10)).join(
        '',
      );
      const number = parseNumber(`${random.pick(['', '-'])}${text}E${random.below(12) - 8}`);
      return number.ok ? number.canonical : '0';
    };
    const members = [...new Set(Array.from({ length: 500 }, draw))];
    expect(sortedNumbers(members)).toEqual(members.toSorted(compareNumbers));
    expect(sortedNumbers([...members, random.pick(members)])).toBeUndefined();
  },
);

test.each([
  ['are tiny', (i: number) => `${i}E-125`, false],
  ['are huge', (i: number) => `-${i}E120`, false],
  ['are equal as doubles', (i: number) => `1${String(i).padStart(30, '0')}`, true],
])('numbers that %s are compared as texts only if doubles do not order them', (_, make, isText) => {
  const ordered = Array.from({ length: 200 }, (_, i) => parseNumber(make(i + 1)))
    .map((number) => (number.ok ? number.canonical : ''))
    .sort(compareNumbers);
  const sort = vi.spyOn(Array.prototype, 'sort');
  const sorted = sortedNumbers(ordered.toReversed());
  const sorts = sort.mock.calls.length;
  sort.mockRestore();
  expect([sorted, sorts > 0]).toEqual([ordered, isText]);
});
