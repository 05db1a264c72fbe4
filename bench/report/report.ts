import type { Comparison } from '../harness/comparison.ts';

/** The row of `writes` that the README quotes. */
export const ALL_FEATURES = 'PutItem with all three';
export const RATE = 'a second';
/** The unit of a rate that is divided by that of the same requests without a feature. */
export const RELATIVE = 'rate ÷ the first row';

/** Where figures come from. */
export interface Origin {
  /** The command that repeats the run. */
  readonly command: string;
  /** Undefined if it was not recorded. */
  readonly commit?: string;
  readonly machine: string;
}

/** The results of a run with `--publish`. */
export interface Published extends Origin {
  /** The versions of Node.js and of the other systems, by their names. */
  readonly versions: Readonly<Record<string, string>>;
  /** The subject that is another revision. The manual leaves it out. */
  readonly revision?: string | undefined;
  readonly rows: readonly Comparison[];
}

/** The content of docs/benchmarks.json, by the names of the parts. */
export type Report = Readonly<Record<string, Published>>;

export function titlesOf(published: Published | undefined): string[] {
  return [...new Set(published?.rows.map(({ title }) => title))];
}

/** The figure of each round. There are none if the run has not measured this. */
export function roundsOf(
  published: Published | undefined,
  title: string,
  unit: string,
  subject = 'Flotilla',
): readonly number[] {
  const row = published?.rows.find((one) => one.title === title && one.unit === unit);
  return row?.subjects.find(({ name }) => name === subject)?.rounds ?? [];
}
