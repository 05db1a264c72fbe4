import { InvalidArgumentError } from 'commander';
import { expect, test } from 'vitest';
import { duration, timeOr } from '../../src/cli/options/arguments.ts';
import { valueList, valueMap } from '../../src/cli/options/values.ts';

const time = timeOr('latest');

test('a time is a word, an instant with a zone, or a duration before one fixed instant', () => {
  expect(time('latest')).toBe('latest');
  expect(time('2026-01-31T13:00:00.001250+01:00')).toBe(Date.UTC(2026, 0, 31, 12) + 1.25);
  const ago = (text: string) => Number(time('1s')) + 1_000 - Number(time(text));
  expect(['90s', '10m', '2h', '3d'].map(ago)).toEqual([90_000, 600_000, 7_200_000, 259_200_000]);
  expect(time('1s')).toBeLessThan(Date.now());
  expect(duration('2d')).toBe(172_800_000);
});

test.each(['', '10', '0s', '-5m', '1.5h', '10 m', '99999d', 'oldest', '2026-01-31T12:00:00'])(
  '"%s" is no time',
  (text) => {
    expect(() => time(text)).toThrow(
      'It must be latest, a time like 2026-01-31T12:00:00Z, or how long ago, like 10m.',
    );
  },
);

test.each(['2026-11-31T12:00:00Z', '2027-02-29T00:00:00+01:00', '2026-02-30T23:59:59.5Z'])(
  'the day of %s does not exist',
  (text) => expect(() => time(text)).toThrow(`There is no day ${text.slice(0, 10)}.`),
);

test('a leap day exists, and a zone may move a time to another day', () => {
  expect(time('2028-02-29T00:30:00+01:00')).toBe(Date.UTC(2028, 1, 28, 23, 30));
});

test.each([
  ['"paid"', { S: 'paid' }],
  ['{"S": "paid"}', { S: 'paid' }],
  ['12345678901234567890.5', { N: '12345678901234567890.5' }],
  ['{"N": 12345678901234567890}', { N: '12345678901234567890' }],
  ['{"SS": ["a"]}', { SS: ['a'] }],
  ['{"a": [null, {"B": "AA=="}]}', { M: { a: { L: [{ NULL: true }, { B: 'AA==' }] } } }],
  ['{"M": {"S": "paid"}}', { M: { S: { S: 'paid' } } }],
  ['{"M": {"S": {"L": [{"S": "a"}]}}}', { M: { S: { L: [{ S: 'a' }] } } }],
])('%s is the same value for all commands', (json, value) => {
  expect(valueList(`[${json}]`)).toEqual([value]);
  expect(valueMap(`{":v": ${json}}`)).toEqual({ ':v': value });
});

test.each(['[{"N": "seven"}]', '[{"S": 7}]', '[{"M": 7}]', '[{"SS": []}]', '{}', '[1] x'])(
  'the values %s are refused',
  (json) => expect(() => valueList(json)).toThrow(InvalidArgumentError),
);
