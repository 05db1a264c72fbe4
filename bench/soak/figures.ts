export { median, percentile } from '../harness/ratios.ts';

/** How much the values rise from the first to the last, by linear regression. They were measured at even intervals. */
export function growthOver(values: readonly number[]): number {
  const n = values.length;
  if (n < 2) return 0;
  const middle = (n - 1) / 2;
  const mean = values.reduce((sum, value) => sum + value, 0) / n;
  let both = 0;
  let squares = 0;
  values.forEach((value, i) => {
    both += (i - middle) * (value - mean);
    squares += (i - middle) ** 2;
  });
  return (both / squares) * (n - 1);
}
