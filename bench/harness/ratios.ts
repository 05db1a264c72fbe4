import type { Measured } from '../load/cost.ts';
import { type Figures, rate } from '../load/figures.ts';

export const MEASURES = {
  'ops/s': rate,
  p50: ({ p50 }: Figures) => p50,
  p99: ({ p99 }: Figures) => p99,
  cpu: ({ cpu }: Measured) => cpu,
  generator: ({ generator }: Measured) => generator,
} as const;

export type Measure = keyof typeof MEASURES;

/** The value that the given part of the values (0.9 for p90) does not exceed. Throws if there are no values. */
export function percentile(values: readonly number[], part: number): number {
  if (values.length === 0) throw new Error('no values');
  const sorted = [...values].sort((a, b) => a - b);
  return sorted[Math.max(0, Math.ceil(part * sorted.length) - 1)] as number;
}

export function median(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b);
  const half = Math.floor(sorted.length / 2);
  const [low = Number.NaN, high = Number.NaN] = [
    sorted[half - 1 + (sorted.length % 2)],
    sorted[half],
  ];
  return (low + high) / 2;
}

/** The ratio of the medians, which agrees with the columns that show them. */
export function medianRatio(
  ours: readonly Measured[],
  theirs: readonly Measured[],
  measure: Measure,
): number {
  const of = MEASURES[measure];
  return median(ours.map(of)) / median(theirs.map(of));
}
