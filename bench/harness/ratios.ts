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

/** The ratio within each round. Only figures of one round have met the same noise. */
export function ratiosInRounds(ours: readonly number[], theirs: readonly number[]): number[] {
  return ours.map((value, round) => value / (theirs[round] ?? Number.NaN));
}

/** The geometric mean of the ratios within the rounds, which is the inverse for the opposite order. It is NaN if a round is missing. */
export function meanRatio(ours: readonly number[], theirs: readonly number[]): number {
  const ratios = ratiosInRounds(ours, theirs);
  return Math.exp(ratios.reduce((sum, ratio) => sum + Math.log(ratio), 0) / ratios.length);
}
