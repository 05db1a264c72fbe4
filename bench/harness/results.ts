import type { Measured } from '../load/cost.ts';
import { MEASURES, type Measure, median, medianRatio } from './ratios.ts';
import type { Load } from './work.ts';

/** The figures of several systems under one load. Ratios compare the first system with another one. This is also a format of the report. */
export interface Result extends Load {
  readonly systems: readonly Rounds[];
}

export interface Rounds {
  readonly name: string;
  /** The settings of its clients, if they were tuned. */
  readonly tuned?: string | undefined;
  readonly rounds: Measured[];
}

export function medianOf({ rounds }: Rounds, measure: Measure): number {
  return median(rounds.map(MEASURES[measure]));
}

export function errorsOf({ rounds }: Rounds): number {
  return rounds.reduce((sum, { errors }) => sum + errors, 0);
}

/** The ratio of the first system to the named one, or undefined if that took no part. */
export function ratioTo({ systems }: Result, rival: string, measure: Measure): number | undefined {
  const [ours, ...others] = systems;
  const theirs = others.find(({ name }) => name === rival);
  return ours && theirs && medianRatio(ours.rounds, theirs.rounds, measure);
}
