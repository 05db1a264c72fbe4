/** The marked parts of docs/benchmarks.md and bench/README.md that the results of one run become. */
import { ratioWithSpread, tableOf, withSpread } from '../harness/comparison.ts';
import { meanRatio, median } from '../harness/ratios.ts';
import { figure, table } from '../harness/tables.ts';
import { type Published, RATE, roundsOf, titlesOf } from './report.ts';
import { SCALING_CHART, scaleOutTableOf } from './scale-out.ts';

/** Makes the cell of a row from the rounds that it has for a unit and a subject. */
type Cell = (of: (unit: string, subject?: string) => readonly number[]) => string;
type Column = readonly [heading: string, cell: Cell];

/** The median in a unit, with `digits` significant digits. It is empty if the row has no such figure. */
const shown =
  (unit: string, digits: number, { subject = 'Flotilla', suffix = '', divisor = 1 } = {}): Cell =>
  (of) =>
    of(unit, subject).length > 0
      ? figure(median(of(unit, subject)) / divisor, digits) + suffix
      : '';

const against = (rival: string): Column => [
  `rate ÷ ${rival}`,
  (of) => ratioWithSpread(of(RATE), of(RATE, rival)),
];

const REQUESTS: readonly Column[] = [
  [RATE, shown(RATE, 3)],
  ['p50', shown('p50 ms', 2, { suffix: ' ms' })],
  ['p99', shown('p99 ms', 2, { suffix: ' ms' })],
  ['processor time', shown('µs', 3, { suffix: ' µs' })],
  against('etcd'),
  ['processor time ÷ etcd', (of) => figure(meanRatio(of('µs'), of('µs', 'etcd')), 2)],
];
const LATENCY_AND_TIME = ['µs', 'p50 ms', 'p99 ms'];
const ROUTES = {
  direct: 'a client of the other two nodes',
  client: '`flotilla/client`',
  haproxy: 'HAProxy',
  etcd: 'etcd',
};

const waitsAt =
  (subject: string): Cell =>
  (of) => {
    const [longest, lasting] = ['longest wait', 'p99 after 5 s'].map((unit) =>
      shown(unit, 2, { subject, divisor: 1000 })(of),
    );
    return `${longest}${lasting && ` (${lasting})`}`;
  };

/** A part that is not listed here gets the table that its run prints. */
const TABLES: Readonly<Record<string, (published: Published) => string>> = {
  requests: byTitle('requests', REQUESTS),
  ycsb: byTitle('workload', [...REQUESTS, against('MongoDB')]),
  'scale-out': (published) => `![${SCALING_CHART}](scaling.svg)\n\n${scaleOutTableOf(published)}`,
  'sick-node': byTitle(
    'one of three nodes',
    Object.entries(ROUTES).map(([route, heading]) => [heading, waitsAt(route)]),
  ),
  large: byTitle('step', [
    ['seconds', shown('seconds', 2)],
    ['bytes written to the disk for an item', shown('of the device', 2)],
    [
      'slowest request of the client',
      shown('worst latency, ms', 2, { suffix: ' s', divisor: 1000 }),
    ],
    ['reads a second', shown('reads a second', 2)],
  ]),
  steady: ({ rows, revision }) =>
    tableOf(
      rows.filter(({ unit }) => LATENCY_AND_TIME.includes(unit)),
      revision,
    ),
  suite: byTitle(
    'calls',
    ['startCluster', 'dev', 'dynalite', 'Dynoxide'].map((subject) => [
      subject,
      (of) => withSpread(median(of('ms', subject)), of('ms', subject)),
    ]),
  ),
};

export function partOf(name: string, published: Published): string {
  const { revision, rows } = published;
  return withOrigin(TABLES[name]?.(published) ?? tableOf(rows, revision), [published]);
}

/** Puts the commands of the runs before their table, and their machines after it. */
export function withOrigin(text: string, runs: readonly Published[]): string {
  const commands = runs.map(({ command }) => `    ${command}`);
  return [commands.join('\n'), text, [...new Set(runs.map(originOf))].join('\n')].join('\n\n');
}

function originOf({ commit, machine, versions }: Published): string {
  const programs = new Intl.ListFormat('en-GB').format(
    Object.entries(versions).map((pair) => pair.join(' ')),
  );
  return `Measured${commit ? ` at ${commit}` : ''} on ${machine} with ${programs}.`;
}

/** A table with one row for each title, and with those columns that have a figure. */
function byTitle(label: string, all: readonly Column[]) {
  return (published: Published): string => {
    const titles = titlesOf(published);
    const cellOf = (title: string, [, cell]: Column) =>
      cell((unit, subject) => roundsOf(published, title, unit, subject));
    const columns = all.filter((column) => titles.some((title) => cellOf(title, column)));
    const rows = titles.map((title) => [title, ...columns.map((column) => cellOf(title, column))]);
    return table(
      [label],
      columns.map(([heading]) => heading),
      rows,
    );
  };
}
