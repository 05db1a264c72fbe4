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

export function median(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b);
  const half = Math.floor(sorted.length / 2);
  const [low = Number.NaN, high = Number.NaN] = [
    sorted[half - 1 + (sorted.length % 2)],
    sorted[half],
  ];
  return (low + high) / 2;
}

/**
 * The median of the ratios of all rounds. The two figures of a round were measured shortly after one another, so that the machine was in
 * the same state.
 */
export function medianRatio(
  ours: readonly Measured[],
  theirs: readonly Measured[],
  measure: Measure,
): number {
  const of = MEASURES[measure];
  return median(ours.map((figures, round) => of(figures) / of(theirs[round] as Measured)));
}
