import { readFileSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { NEWEST_LEVEL } from '../../src/base/levels/index.ts';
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
  '0.7.0',
  '0.8.0',
];

test('docs/upgrading.md has the level of each release', () => {
  expect(RELEASES).toHaveLength(NEWEST_LEVEL);
  const rows = [...new Set(RELEASES)].map((name) => [name, `${RELEASES.lastIndexOf(name) + 1}`]);
  const page = 'docs/upgrading.md';
  const text = readFileSync(page, 'utf8');
  const table = [['release', 'highest level'], ['---', '---'], ...rows];
  const generated = withTable(text, 'releases', table);
  if (process.env['UPDATE_DOCS'] === '1') writeFileSync(page, generated);
  else expect(text).toBe(generated);
});
