import { expect, test } from 'vitest';
import { levelling, longLived } from '../../bench/soak/endurance/levelling.ts';
import { type Allowance, RESOURCES } from '../../bench/soak/endurance/samples.ts';

function isLevel(at: (minute: number) => number, allowance: Allowance, length = 100): boolean {
  const { growth, allowed } = levelling(
    Array.from({ length }, (_, minute) => at(minute)),
    allowance,
  );
  return growth <= allowed;
}

test.each<[string, boolean, (minute: number) => number]>([
  ['a warm-up', true, (minute) => Math.min(400, 12 * minute)],
  ['garbage', true, (minute) => 200 + 30 * (minute % 7)],
  ['a peak near the end', true, (minute) => (minute > 80 && minute < 95 ? 500 : 200)],
  ['a leak', false, (minute) => 200 + 2 * minute],
  ['a leak under garbage', false, (minute) => 2 * minute + 30 * (minute % 7)],
  ['a leak at each event', false, (minute) => 60 * Math.floor(minute / 24)],
])('memory with %s is level: %s', (_, expected, at) => {
  expect(isLevel(at, RESOURCES.memory)).toBe(expected);
});

test('a large engine may grow by a share of its size', () => {
  expect(isLevel((minute) => 10_000 + 10 * minute, RESOURCES.engine)).toBe(true);
  expect(isLevel((minute) => 1_000 + 10 * minute, RESOURCES.engine)).toBe(false);
});

test('a value that was hardly measured does not count as level', () => {
  expect(isLevel(() => 0, RESOURCES.memory, 2)).toBe(false);
});

test('a restart begins a new series', () => {
  const samples = [1, 1, 1, 2, 2].map((pid) => ({ processes: [{ name: 'n2', pid }] }));
  expect(longLived(samples).map((life) => life.map(({ pid }) => pid))).toEqual([[1, 1, 1]]);
});
