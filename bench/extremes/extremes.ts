import { refuse } from '../harness/processes.ts';
import { TREE } from '../harness/run.ts';
import type { RunOf, Scenario } from '../harness/scenario.ts';
import { type Attributes, ITEMS } from './items.ts';
import { type Case, casesOf, itemOf, keyOf } from './requests.ts';
import { BenchTable, FEATURES, TABLE } from './table.ts';

/** Linear work grows tenfold and quadratic work a hundredfold. Processor caches and garbage collection add to both. */
const RATIO_MAX = 35;
/** Shorter times are too noisy to be judged, and stop no cluster. */
const JUDGED_MS_MIN = 200;
/** This request is quadratic within V8's JSON.parse and Map (README.md). It is marked like any other, but misses no target. */
const KNOWN = 'scan-absent-names';
const TABLES: Readonly<Record<string, readonly string[]>> = {
  plain: ['plain'],
  all: FEATURES,
  ...Object.fromEntries(FEATURES.map((feature) => [feature, [feature]])),
};

interface Cost {
  /** Processor time, in milliseconds. */
  readonly ms: number;
  readonly longestTurnMs: number;
  readonly error: string | undefined;
}

/** `only` has names of tables, items and requests. */
const DEFAULTS = { only: '' };

export const extremes: Scenario<typeof DEFAULTS> = {
  about:
    'Whether [extreme items and requests](#extreme-items) cost more than linear time. It takes a quarter of an hour.',
  defaults: DEFAULTS,
  tiny: ['--only all,escapes,put'],
  play,
};

async function play({ options, targets }: RunOf<typeof DEFAULTS>): Promise<void> {
  const only = options.only.split(',').filter(Boolean);
  const requestNames = [
    ...new Set(Object.keys(ITEMS).flatMap((item) => Object.keys(casesFor(item, 0.01).cases))),
  ];
  const known = [...Object.keys(TABLES), ...Object.keys(ITEMS), ...requestNames];
  if (only.some((name) => !known.includes(name))) refuse(`--only takes some of ${known.join()}`);
  const chosen = (names: readonly string[], otherwise = names) =>
    names.some((name) => only.includes(name))
      ? names.filter((name) => only.includes(name))
      : otherwise;
  printRow(['table', 'item', 'request'], ['ms at n', 'at 10 n', 'ratio', 'turn'], '');
  let superlinear = 0;
  for (const table of chosen(Object.keys(TABLES), ['plain', 'all']))
    for (const item of chosen(Object.keys(ITEMS)))
      superlinear += await compare(table, item, chosen(requestNames));
  targets.equal(`requests that cost more than ${RATIO_MAX} times as much at 10 n`, superlinear, 0);
}

function casesFor(item: string, scale: number) {
  const attributes = ITEMS[item]?.(scale) as Attributes;
  return { attributes, cases: casesOf({ TableName: TABLE, shape: item, attributes, scale }) };
}

/** Prints a row for each request, and returns how many of them are superlinear. */
async function compare(table: string, item: string, requests: readonly string[]): Promise<number> {
  const features = TABLES[table] ?? [];
  const small = await measureAll(features, casesFor(item, 0.1), requests);
  const large = await measureAll(features, casesFor(item, 1), requests);
  let superlinear = 0;
  for (const [name, first] of large) {
    const base = (small.get(name) as Cost).ms;
    const isTooHigh = ({ ms }: Cost) => ms > Math.max(JUDGED_MS_MIN, RATIO_MAX * base);
    // A garbage collection or a flush may have fallen into the first measurement.
    const again = isTooHigh(first) && (await measureAll(features, casesFor(item, 1), [name]));
    const cost = again ? (again.get(name) as Cost) : first;
    if (isTooHigh(cost) && name !== KNOWN) superlinear++;
    const figures = [base, cost.ms, cost.ms / base, cost.longestTurnMs].map((one) => one.toFixed());
    const error = cost.error?.replace(/.*"message":"/i, '').slice(0, 60) ?? '';
    printRow([table, item, name], figures, `${isTooHigh(cost) ? 'SUPERLINEAR ' : ''}${error}`);
  }
  return superlinear;
}

async function measureAll(
  features: readonly string[],
  { attributes, cases }: ReturnType<typeof casesFor>,
  requests: readonly string[],
): Promise<Map<string, Cost>> {
  const table = await BenchTable.start(TREE, features);
  const costs = new Map<string, Cost>();
  let stored = 0;
  for (const [name, one] of Object.entries(cases)) {
    if (!requests.includes(name) || (one.needs && !features.includes(one.needs))) continue;
    for (; stored < (one.items ?? 1); stored++)
      await table.call('PutItem', { TableName: TABLE, Item: itemOf(attributes, stored) });
    await table.settle();
    costs.set(name, await measure(table, one));
    if (!one.writes) continue;
    stored = 0;
    await table.call('DeleteItem', { TableName: TABLE, Key: keyOf(1) });
  }
  await table.stop();
  return costs;
}

async function measure(table: BenchTable, { request, writes }: Case): Promise<Cost> {
  const send = table.prepare(request);
  const start = processorMs();
  let [last, longestTurnMs] = [start, 0];
  const sample = () => {
    const now = processorMs();
    longestTurnMs = Math.max(longestTurnMs, now - last);
    last = now;
  };
  const timer = setInterval(sample, 5);
  const error = await send();
  if (writes) await table.settle();
  clearInterval(timer);
  sample();
  return { ms: last - start, longestTurnMs, error };
}

function processorMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

function printRow(names: readonly string[], figures: readonly string[], remark: string): void {
  const cells = [
    ...names.map((name, i) => name.padEnd(i < 2 ? 14 : 19)),
    ...figures.map((one) => one.padStart(7)),
  ];
  console.log([...cells, remark].join(' ').trimEnd());
}
