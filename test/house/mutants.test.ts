import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { MUTANTS } from '../mutants/mutants.ts';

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
