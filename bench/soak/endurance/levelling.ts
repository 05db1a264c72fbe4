import { percentile } from '../figures.ts';
import type { Allowance, ProcessSample, Sample } from './samples.ts';

const SAMPLES_MIN = 9;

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
