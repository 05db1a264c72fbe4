import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';

/** The meaning of these words changes with every release. They may be on two lines of a comment. */
const UNNAMED = /\b(released|earlier)[\s*/]+builds?\b/i;

test('the source names the version or the level of the builds that it speaks of', () => {
  const files = readdirSync('src', { recursive: true, encoding: 'utf8' }).filter((name) =>
    name.endsWith('.ts'),
  );
  expect(files.length).toBeGreaterThan(0);
  expect(files.filter((name) => UNNAMED.test(readFileSync(join('src', name), 'utf8')))).toEqual([]);
});
