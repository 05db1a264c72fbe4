import { median, percentile } from '../../harness/ratios.ts';
import type { Allowance, ProcessSample, Sample } from './samples.ts';

const SAMPLES_MIN = 9;

interface Point extends Pick<Sample, 'seconds' | 'calls'> {
  readonly value: number;
}

/**
 * Compares the last third of evenly spaced values with the middle third. The first third is the warm-up. Each counts with its lower
 * quartile, which a leak raises, but the peaks of events and of garbage do not. The growth of too few values is NaN, which fails a verdict.
 */
export function levelling(
  values: readonly number[],
  { amount, share = 0 }: Allowance,
): { growth: number; allowed: number } {
  if (values.length < SAMPLES_MIN) return { growth: Number.NaN, allowed: amount };
  const third = Math.floor(values.length / 3);
  const earlier = percentile(values.slice(-2 * third, -third), 0.25);
  const later = percentile(values.slice(-third), 0.25);
  return { growth: later - earlier, allowed: Math.max(amount, share * earlier) };
}

/**
 * The values that a backlog which is retained for `seconds` would have at the mean rate. It is proportional to the calls of that time, so
 * that a rate which follows the capacity would otherwise feign a leak. The factor is that of the first third, which a leak has raised least.
 */
export function atMeanRate(points: readonly Point[], seconds: number): number[] {
  const rateOf = (from: Point, to: Point) => (to.calls - from.calls) / (to.seconds - from.seconds);
  const rated = points.flatMap((point) => {
    const from = points.find((one) => one.seconds >= point.seconds - seconds) as Point;
    const rate = rateOf(from, point);
    return rate > 0 ? { value: point.value, rate } : [];
  });
  const factor = median(rated.slice(0, rated.length / 3).map(({ value, rate }) => value / rate));
  return rated.map(
    ({ value, rate }) =>
      value - factor * (rate - rateOf(points[0] as Point, points.at(-1) as Point)),
  );
}

/** The samples of each process that ran for more than half of the time. A restart begins a new series, so that it hides no growth. */
export function longLived(samples: readonly Pick<Sample, 'processes'>[]): ProcessSample[][] {
  const lives = new Map<string, ProcessSample[]>();
  for (const one of samples.flatMap(({ processes }) => processes)) {
    const key = `${one.name} ${one.pid}`;
    const life = lives.get(key) ?? [];
    life.push(one);
    lives.set(key, life);
  }
  return [...lives.values()].filter((life) => life.length > samples.length / 2);
}
