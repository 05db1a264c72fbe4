import { expect, test } from 'vitest';
import config from '../../vitest.config.ts';
import { filesOf, type Project, rowOf, TIERS, testFiles } from '../tiers.ts';

test('every test file has a tier, and is in exactly one project of Vitest', () => {
  const projects = config.test?.projects as { test: { name: Project } }[];
  const files = projects.flatMap(({ test: { name } }) => filesOf(name, 'on-request'));
  expect(files).toContain('test/house/tiers.test.ts');
  expect(files.sort()).toEqual(testFiles().sort());
});

test('every row of the table decides about a file', () => {
  const used = new Set(testFiles().map(rowOf));
  expect(TIERS.filter((row) => !used.has(row))).toEqual([]);
});

test('a file with an unknown suffix is an error, and is not left out silently', () => {
  expect(() => rowOf('test/process/kills.slow.test.ts')).toThrow('has no tier');
});
