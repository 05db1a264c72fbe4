import { figure, table } from '../../harness/tables.ts';
import { Verdicts } from '../../soak/verdicts.ts';
import { BYTES, MICROSECONDS } from '../cost.ts';
import type { State, StepRecord } from './state.ts';
import { STEPS } from './steps.ts';

/** The most that a step may cost for each item, and that the restart may take as a whole, as multiples of the smaller run. */
const GROWTH_MAX = { cost: 1.5, restart: 2 };

/** Prints the steps and the verdicts, and returns whether all hold. */
export function printResults(state: State, diskBytesMax: number, smaller?: State): boolean {
  const steps = Object.entries(STEPS).flatMap(([name, { title }]) => {
    const record = state.steps[name];
    return record?.figures ? [{ name, title, record }] : [];
  });
  const units = Object.keys(steps[0]?.record.figures ?? {});
  const rows = steps.map(({ title, record: { isInterrupted, figures, load } }) => [
    isInterrupted ? `${title} (interrupted)` : title,
    ...units.map((unit) => figure(figures?.[unit] ?? Number.NaN)),
    ...[load.requests, load.throttled, load.worstMs].map((value) => figure(value)),
  ]);
  const labels = [`${figure(state.items, 21)} orders`];
  console.log(`\n${table(labels, [...units, 'requests', 'throttled', 'worst latency, ms'], rows)}`);

  const verdicts = new Verdicts();
  const inexact = steps.filter(({ record }) => !record.isExact);
  const errors = steps.reduce((sum, { record }) => sum + record.load.errors, 0);
  verdicts.equal('steps with a wrong count or checksum', inexact.length, 0);
  verdicts.equal('errors of the light load', errors, 0);
  verdicts.atMost('peak disk use', state.peakDiskBytes / 1e9, diskBytesMax / 1e9, 'GB', 1);
  if (!smaller) return verdicts.print();

  const ratios = steps.map(({ name, title, record }) => {
    const ratioOf = (unit: string) => trusted(record, unit) / trusted(smaller.steps[name], unit);
    if (name === 'restart') {
      verdicts.atMost(`${title}: seconds`, ratioOf('seconds'), GROWTH_MAX.restart, '×', 2);
    } else {
      for (const unit of [MICROSECONDS, BYTES])
        verdicts.atMost(`${title}: ${unit}`, ratioOf(unit), GROWTH_MAX.cost, '×', 2);
    }
    const perItem = (ratioOf('seconds') * smaller.items) / state.items;
    return [
      title,
      ...[perItem, ratioOf(MICROSECONDS), ratioOf(BYTES)].map((ratio) =>
        Number.isNaN(ratio) ? '' : ratio.toFixed(2),
      ),
    ];
  });
  const divided = [`÷ ${figure(smaller.items, 21)} orders`];
  console.log(`\n${table(divided, ['seconds an item', MICROSECONDS, BYTES], ratios)}`);
  return verdicts.print();
}

function trusted(record: StepRecord | undefined, unit: string): number {
  return (record?.isInterrupted ? undefined : record?.figures?.[unit]) ?? Number.NaN;
}
