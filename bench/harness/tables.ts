import type { Measured } from '../load/cost.ts';
import { rate } from '../load/figures.ts';

const TEXT_COLUMN = 24;
const NUMBER_COLUMN = 13;

/** Prints one row: columns of text, aligned to the left, and then columns of numbers, aligned to the right. */
export function row(
  text: readonly string[],
  numbers: readonly (string | number)[],
  textColumn = TEXT_COLUMN,
): void {
  const left = text.map((cell) => cell.padEnd(textColumn));
  const right = numbers.map((cell) => String(cell).padStart(NUMBER_COLUMN));
  console.log([...left, ...right].join(''));
}

export function printHeader(): void {
  console.log();
  row(['work', 'system'], ['connections', 'ops/s', 'p50 ms', 'p99 ms', 'cpu µs/op', 'errors']);
}

export function printFigures(
  work: string,
  system: string,
  connections: number,
  figures: Omit<Measured, 'generator'>,
): void {
  const { p50, p99, cpu, errors, failure } = figures;
  row(
    [work, system],
    [connections, rate(figures).toFixed(0), p50.toFixed(2), p99.toFixed(2), cpu.toFixed(1), errors],
  );
  if (failure) console.log(`  for example: ${failure}`);
}

/** A number with at most `digits` significant digits, and with spaces between its thousands. */
export function figure(value: number, digits = 3): string {
  return value.toLocaleString('en-US', { maximumSignificantDigits: digits }).replaceAll(',', ' ');
}

/** The columns of `labels` are aligned to the left, and those of `numbers` to the right. */
export function table(
  labels: readonly string[],
  numbers: readonly string[],
  rows: readonly (readonly string[])[],
): string {
  const rule = [...labels.map(() => '---'), ...numbers.map(() => '---:')];
  return [[...labels, ...numbers], rule, ...rows]
    .map((cells) => `| ${cells.join(' | ')} |`.replace(/ {2}/g, ' '))
    .join('\n');
}
