import { expect, test } from 'vitest';
import { capacityOf, meanShare, type Stretch } from '../../bench/soak/endurance/capacity.ts';
import { atMeanRate, levelling } from '../../bench/soak/endurance/levelling.ts';
import { type Allowance, BACKLOGS } from '../../bench/soak/endurance/samples.ts';

const THIRD = 1 / 3;

/** Stretches of equal length, each at a third of the capacity that was measured before it. */
function following(...capacities: number[]): Stretch[] {
  return capacities.slice(1).map((capacityAfter, i) => {
    const capacityBefore = capacities[i] as number;
    return { seconds: 180, calls: 60 * capacityBefore, capacityBefore, capacityAfter };
  });
}

test('a measurement leaves out its warm-up, which is longer for cold nodes', () => {
  expect(capacityOf([150, 150, 150], false)).toBeUndefined();
  expect(capacityOf([30, 150, 160, 140], false)).toBe(150);
  expect(capacityOf([30, 150, 160, 140], true)).toBeUndefined();
});

test('a measurement continues while its rate rises, but not for ever', () => {
  expect(capacityOf([60, 80, 110, 150], false)).toBeUndefined();
  expect(capacityOf([60, 80, 110, 150, 150, 150], false)).toBe(150);
  const rising = Array.from({ length: 18 }, (_, i) => 2 ** i);
  expect(capacityOf(rising, false)).toBeGreaterThan(2 ** 16);
});

test('a measurement that was too low shows in the share', () => {
  expect(meanShare(following(180, 180, 180), THIRD)).toBeCloseTo(THIRD);
  expect(meanShare(following(78, 182), THIRD)).toBeCloseTo(0.2);
});

test('a hard stretch does not make up for an easy one', () => {
  const stretches = following(60, 180, 60);
  expect(meanShare(stretches)).toBeCloseTo(THIRD);
  expect(meanShare(stretches, THIRD)).toBeCloseTo(0.25);
});

test('a retained backlog may grow with the rate, but not with the time', () => {
  // The rate doubles after 20 of 30 minutes, and every tenth call leaves a tombstone.
  const callsAt = (seconds: number) => 60 * (Math.max(0, seconds) + Math.max(0, seconds - 1_200));
  const keptFor = (keptSeconds: number) =>
    Array.from({ length: 900 }, (_, i) => {
      const [seconds, calls] = [2 * i, callsAt(2 * i)];
      return { seconds, calls, value: (calls - callsAt(seconds - keptSeconds)) / 10 };
    });
  const isLevel = (values: readonly number[]) => {
    const { growth, allowed } = levelling(values, BACKLOGS['tombstones'] as Allowance);
    return growth <= allowed;
  };
  expect(isLevel(keptFor(200).map(({ value }) => value))).toBe(false);
  expect(isLevel(atMeanRate(keptFor(200), 200))).toBe(true);
  expect(isLevel(atMeanRate(keptFor(Number.POSITIVE_INFINITY), 200))).toBe(false);
});
