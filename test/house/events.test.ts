import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { EVENT_LEVELS } from '../../src/base/monitor/index.ts';

test('docs/events.md has every event, and the warnings in bold', () => {
  const page = readFileSync('docs/events.md', 'utf8');
  const table = page.slice(page.indexOf('## The events'), page.indexOf('## The rate'));
  const cells = table.match(/^\|[^|]+/gm)?.join() ?? '';
  const listed = Array.from(cells.matchAll(/(\*\*)?`([a-z-]+)`/g), ([, bold, name]) => [
    name,
    bold ? 'warning' : 'info',
  ]);
  expect(Object.fromEntries(listed)).toEqual(EVENT_LEVELS);
});
