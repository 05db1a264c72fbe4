import { expect, test } from 'vitest';
import { Differences, partsAround } from '../../console/src/data/items/differences.ts';

const UUIDS = ['240e1c6a-7b4d-4e8a-9c55-0d1e2f3a4b5c', '9f00aa31-1111-4e8a-9c55-0d1e2f3a4b5c'];
const keyOf = (tenant: number, user: number) =>
  `TENANT#${UUIDS[tenant]}#USER#${user}#NOTIFICATION_SETTINGS`;

/** What a column of so many characters of one width shows. */
function shown(texts: readonly string[], room: number): string[] {
  const differences = new Differences(texts);
  return texts.map((text) => {
    const parts = partsAround(text, differences.positionsIn(text), room, ({ length }) => length);
    expect(parts.map((part) => part.text).join('')).toBe(text);
    const visible = parts.map(({ text, width }) => (width ? `${text.slice(0, width - 1)}…` : text));
    expect(visible.join('').length).toBeLessThanOrEqual(room);
    return visible.join('');
  });
}

test('what the rows share is shortened, and the word that differs stays with its label', () => {
  const keys = Array.from({ length: 40 }, (_, i) => keyOf(0, 1001 + i));
  expect(shown(keys, 31)).toEqual(keys.map((_, i) => `TENANT#240…USER#${1001 + i}#NOTIFICAT…`));
});

test.each([16, 24, 40])(
  'rows that differ in several places all look different in %i characters',
  (room) => {
    const keys = [0, 1].flatMap((tenant) => [1001, 1002, 1012].map((user) => keyOf(tenant, user)));
    const unbroken = [1, 2].map((n) => `${'x'.repeat(50)}${n}${'y'.repeat(50)}`);
    const all = [...keys, ...unbroken, `ORDER#${UUIDS[0]}`, `ORDER#${UUIDS[0]}#LINE`];
    expect(new Set(shown(all, room)).size).toBe(all.length);
  },
);

test('no character is divided, and a column without room still has all of the text', () => {
  const texts = ['🚢', '🚤'].map((ship) => `${'-'.repeat(30)}${ship}${'-'.repeat(30)}`);
  expect(shown(texts, 10)).toEqual(['--…--🚢--…', '--…--🚤--…']);
  expect(shown(texts, 2)).toEqual(['-…', '-…']);
});
