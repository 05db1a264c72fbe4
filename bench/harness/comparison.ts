import { median } from './ratios.ts';
import { figure, table } from './tables.ts';

/** The figures of one round, by their units. */
export type Sample = Readonly<Record<string, number>>;

/** One row of a benchmark's table, with the figure of every round for each subject. This is also a format of docs/benchmarks.json. */
export interface Comparison {
  readonly title: string;
  readonly unit: string;
  readonly subjects: readonly { readonly name: string; readonly rounds: readonly number[] }[];
}

/** Makes a row for each unit. `samples` has the rounds of each subject. */
export function comparisonsOf(
  title: string,
  names: readonly string[],
  samples: readonly (readonly Sample[])[],
): Comparison[] {
  return Object.keys(samples[0]?.[0] ?? {}).map((unit) => ({
    title,
    unit,
    subjects: names
      .map((name, i) => ({
        name,
        rounds: (samples[i] ?? []).map((sample) => Number(sample[unit]?.toPrecision(4))),
      }))
      .filter(({ rounds }) => rounds.every(Number.isFinite)),
  }));
}

/** The value, followed by the lowest and the highest of the rounds. */
export function withSpread(
  value: number,
  rounds: readonly number[],
  show: (value: number) => string = figure,
): string {
  if (!Number.isFinite(value)) return '';
  const [low, high] = [show(Math.min(...rounds)), show(Math.max(...rounds))];
  return low === high ? show(value) : `${show(value)} (${low}–${high})`;
}

/** The ratio of the medians, so that it agrees with their columns. Its spread is that of the ratios within each round. */
export function ratioWithSpread(ours: readonly number[], theirs: readonly number[]): string {
  const rounds = ours.map((value, i) => value / (theirs[i] ?? Number.NaN));
  return withSpread(median(ours) / median(theirs), rounds, (ratio) => ratio.toFixed(2));
}

/** A table in Markdown, with the ratios of the first subject to each other one. */
export function tableOf(rows: readonly Comparison[], omitted?: string): string {
  const all = new Set(rows.flatMap(({ subjects }) => subjects.map(({ name }) => name)));
  const names = [...all].filter((name) => name !== omitted);
  return table(
    ['', 'unit'],
    [...names, ...names.slice(1).map((name) => `÷ ${name}`)],
    rows.map(({ title, unit, subjects }, i) => {
      const columns = names.map((name) => subjects.find((one) => one.name === name)?.rounds ?? []);
      return [
        title === rows[i - 1]?.title ? '' : title,
        unit,
        ...columns.map((rounds) => withSpread(median(rounds), rounds)),
        ...columns.slice(1).map((theirs) => ratioWithSpread(columns[0] ?? [], theirs)),
      ];
    }),
  );
}
