import { readFileSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { FEATURES, NEWEST_LEVEL } from '../../src/base/levels/index.ts';
import { withTable } from '../support/generated.ts';

/** The first release that knows each level, beginning with level 1. */
const RELEASES = [
  'the level 1 build',
  '0.1.0',
  '0.1.0',
  '0.2.0',
  '0.3.0',
  '0.4.0',
  '0.5.0',
  '0.6.0',
];

function expectTable(page: string, name: string, head: string[], rows: string[][]): void {
  const text = readFileSync(page, 'utf8');
  const generated = withTable(text, name, [head, ['---', '---'], ...rows]);
  if (process.env['UPDATE_DOCS'] === '1') writeFileSync(page, generated);
  else expect(text).toBe(generated);
}

test('docs/upgrading.md has the level of each release', () => {
  expect(RELEASES).toHaveLength(NEWEST_LEVEL);
  const rows = [...new Set(RELEASES)].map((name) => [name, `${RELEASES.lastIndexOf(name) + 1}`]);
  expectTable('docs/upgrading.md', 'releases', ['release', 'highest level'], rows);
});

test('docs/internals/levels.md has every feature', () => {
  const rows = Object.values(FEATURES).map(([level, what]) => [`${level}`, what]);
  expectTable('docs/internals/levels.md', 'levels', ['level', 'what it brings'], rows);
});
