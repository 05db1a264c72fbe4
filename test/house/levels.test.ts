import { readFileSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { FEATURES, NEWEST_LEVEL } from '../../src/base/levels/index.ts';
import { withTable } from '../support/generated.ts';

const DOCUMENT = 'docs/operating.md';
/** The first release that knows each level, beginning with level 1. */
const RELEASES = ['every build', '0.1.0', '0.1.0', '0.2.0', '0.3.0'];

test('docs/operating.md has the table of levels', () => {
  expect(RELEASES).toHaveLength(NEWEST_LEVEL);
  const rows = RELEASES.map((release, i) => {
    const features = Object.values(FEATURES).filter(([level]) => level === i + 1);
    return [String(i + 1), release, features.map(([, text]) => text).join('; ')];
  });
  const head = ['level', 'known since', 'what it brings'];
  const text = readFileSync(DOCUMENT, 'utf8');
  const generated = withTable(text, 'levels', [head, head.map(() => '---'), ...rows]);
  if (process.env['UPDATE_DOCS'] === '1') writeFileSync(DOCUMENT, generated);
  else expect(text).toBe(generated);
});
