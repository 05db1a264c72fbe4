import { meanRatio, median, ratiosInRounds } from './ratios.ts';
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

/** Puts the rounds of an earlier measurement of the same row before those of this one. */
export function withEarlierRounds(row: Comparison, earlier: Comparison | undefined): Comparison {
  const subjects = row.subjects.map(({ name, rounds }) => ({
    name,
    rounds: [...(earlier?.subjects.find((one) => one.name === name)?.rounds ?? []), ...rounds],
  }));
  return { ...row, subjects };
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

/** The mean of the ratios within the rounds, followed by the lowest and the highest of them. */
export function ratioWithSpread(
  ours: readonly number[],
  theirs: readonly number[],
  decimals = 2,
): string {
  return withSpread(meanRatio(ours, theirs), ratiosInRounds(ours, theirs), (ratio) =>
    ratio.toFixed(decimals),
  );
}

/** The figure of each round in one unit. */
export function figuresIn(unit: string, samples: readonly Sample[] = []): number[] {
  return samples.map((sample) => sample[unit] ?? Number.NaN);
}

/** A table in Markdown, with the ratios of the first subject to each other one. */
export function tableOf(rows: readonly Comparison[], omitted?: string, decimals = 2): string {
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
        ...columns.slice(1).map((theirs) => ratioWithSpread(columns[0] ?? [], theirs, decimals)),
      ];
    }),
  );
}
