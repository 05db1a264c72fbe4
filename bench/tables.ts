import type { Measured } from './load/cost.ts';
import { rate } from './load/figures.ts';
import { medianRatio } from './ratios.ts';
import { type Action, WORKS } from './work.ts';

/** The figures of each system for one kind of request at one number of connections, one for each round. */
export interface Result {
  readonly action: Action;
  readonly connections: number;
  readonly figures: ReadonlyMap<string, readonly Measured[]>;
}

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
  figures: Measured,
): void {
  const { p50, p99, cpu, errors } = figures;
  row(
    [work, system],
    [connections, rate(figures).toFixed(0), p50.toFixed(2), p99.toFixed(2), cpu.toFixed(1), errors],
  );
}

/** Prints the ratios of the first system to each other one. */
export function printRatios({ action, connections, figures }: Result): void {
  const [first, ...others] = [...figures];
  if (!first) return;
  const [ours, oursFigures] = first;
  for (const [theirs, theirsFigures] of others) {
    const ratios = (['ops/s', 'p50', 'p99', 'cpu'] as const).map(
      (measure) => `x ${medianRatio(oursFigures, theirsFigures, measure).toFixed(2)}`,
    );
    row([`  ${WORKS[action].name}`, `${ours} / ${theirs}`], [connections, ...ratios]);
  }
}
