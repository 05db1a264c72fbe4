import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { MUTANTS } from '../mutants/mutants.ts';
import { mutantsOf, stepsOfRound } from '../nightly/steps.ts';

test.each(MUTANTS)(
  'the place of the mutant "$name" is there exactly once',
  ({ file, from, to, test: own }) => {
    const text = readFileSync(new URL(`../../src/${file}`, import.meta.url), 'utf8');
    expect(text.split(from)).toHaveLength(2);
    expect(to).not.toBe(from);
    if (own)
      expect(readFileSync(new URL(`../../${own.file}`, import.meta.url), 'utf8')).toContain(
        own.name,
      );
  },
);

test('there are enough mutants, and no two of one name', () => {
  expect(MUTANTS.length).toBeGreaterThanOrEqual(25);
  expect(new Set(MUTANTS.map(({ name }) => name)).size).toBe(MUTANTS.length);
});

test('a nightly round tries a tenth of the mutants, and each of them has its turn', () => {
  const steps = stepsOfRound(false, '').filter(({ name }) => name.endsWith('mutants'));
  expect(10 * steps.length * mutantsOf(1).length).toBeGreaterThanOrEqual(MUTANTS.length);
  const tried = new Set(Array.from({ length: 2_000 }, (_, seed) => mutantsOf(seed)).flat());
  expect(tried.size).toBe(MUTANTS.length);
});
