import { readFileSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { EXCEPTIONS, RECORD_KINDS } from '../support/erasure.ts';
import { withTable } from '../support/generated.ts';

const PAGE = 'docs/operating.md';

test('[E16] it is stated of every kind of record whether it can hold a part of an item', () => {
  const source = readFileSync('src/state/store/keys.ts', 'utf8');
  const kinds = Array.from(source.matchAll(/const (\w+) = 0x\w\w;/g), ([, name]) => name);
  expect(Object.keys(RECORD_KINDS).sort()).toEqual(kinds.sort());
});

test('[E16] the manual names the records that a compaction leaves', () => {
  const left = new Set(Object.values(RECORD_KINDS).flatMap(({ leaves = [] }) => leaves));
  const text = readFileSync(PAGE, 'utf8');
  const generated = withTable(text, 'leftovers', [
    ['what a compaction leaves', 'when it disappears'],
    ['---', '---'],
    ...Array.from(left, (name) => EXCEPTIONS[name]),
  ]);
  if (process.env['UPDATE_DOCS'] === '1') writeFileSync(PAGE, generated);
  else expect(text).toBe(generated);
});
