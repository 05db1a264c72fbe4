/** The Markdown that a report becomes. */

import { ratioWithSpread, tableOf } from '../harness/comparison.ts';
import { MEASURES, median, medianRatio } from '../harness/ratios.ts';
import { errorsOf, medianOf, type Result, type Rounds, ratioTo } from '../harness/results.ts';
import { figure, table } from '../harness/tables.ts';
import { NO_INDEX, ROUNDS_MIN } from '../harness/verdict.ts';
import { isYcsb, roundUp, WORKS } from '../harness/work.ts';
import { ALL_FEATURES, inOrder, type Published, type Report, resultsOf } from './report.ts';
import { growthOf, SCALING_CHART, scaleOutTableOf } from './scale-out.ts';

const WIDTH = 140;
const CHART = 'Requests a second of Flotilla, etcd and MongoDB';
const NOT_MEASURED = 'The run did not reach this section.';
const FIGURES = ['a second', 'p50', 'p99', 'processor time'];

/** The paragraph and the chart of the README. */
export function headlineOf(report: Report): string {
  const [writes, reads] = ['put', 'get'].map((action) =>
    report.sections.requests.find(
      (one) => one.action === action && one.connections === roundUp(64),
    ),
  );
  const production = report.tables?.['writes']?.rows.find(
    ({ title, unit }) => title === ALL_FEATURES && unit === 'a second',
  )?.subjects[0];
  const scaleOut = report.tables?.['scale-out'];
  if (!writes || !reads || !production) return NOT_MEASURED;
  const rate = ({ systems: [ours] }: Result) => figure(ours ? medianOf(ours, 'ops/s') : 0, 2);
  const times = (result: Result) => ratioTo(result, 'etcd', 'ops/s')?.toFixed(1);
  return blocks(
    prose(`**How fast it is.** Three nodes on one machine with ${report.machine.cores} cores serve ${rate(writes)} durable writes or
      ${rate(reads)} consistent reads a second over ${writes.connections} connections. That is ${times(writes)} times the writes and
      ${times(reads)} times the reads of etcd on the same machine. With nested items, two global indexes, a stream and point-in-time
      recovery, they serve ${figure(median(production.rounds), 2)} writes a second. ${scaleOut ? growthText(scaleOut) : ''}
      [More figures](docs/benchmarks.md).`),
    scaleOut ? `![${SCALING_CHART}](docs/scaling.svg)` : `![${CHART}](docs/benchmarks.svg)`,
  );
}

function growthText(scaleOut: Published): string {
  const [writes, reads] = [growthOf(scaleOut, 'put'), growthOf(scaleOut, 'get')];
  return `If each node gets the same share of a core and clients route by key, ${writes.most} nodes serve
    ${writes.times.toFixed(1)} times the writes and ${reads.times.toFixed(1)} times the consistent reads of ${writes.fewest} nodes.`;
}

export function comparisonsOf(report: Report): string {
  return blocks(overview(report), requests(report), ycsb(report));
}

export function publishedTableOf(name: string, published: Published): string {
  const { command, commit, machine, node, revision, rows } = published;
  return blocks(
    `    ${command}`,
    ...(name === 'scale-out'
      ? [`![${SCALING_CHART}](scaling.svg)`, scaleOutTableOf(published)]
      : [tableOf(rows, revision)]),
    `Measured at ${commit} on ${machine.cores} cores (${machine.processor}) with Node.js ${node}.`,
  );
}

function overview(report: Report): string {
  const { command, machine, versions, rounds, seconds } = report;
  const programs = Object.entries(versions).map(([name, version]) => `${name} ${version}`);

  return blocks(
    '## Beside etcd and MongoDB',
    `    ${command.replace(/ --compare \S+/, '')}`,
    prose(`Each system has three members on one machine with ${machine.cores} cores (${machine.processor}), ${machine.memoryGib} GiB of
      memory and one disk, which also runs the load generator. The versions are ${new Intl.ListFormat('en-GB').format(programs)}. A write
      is acknowledged when two members have it on the disk, and consistent reads are linearizable
      ([the method](../bench/README.md#what-each-system-gets)).`),
    `![${CHART}](benchmarks.svg)`,
    prose(`The systems take turns for ${seconds} s each. Figures are the medians of ${rounds} such rounds, with the range of single rounds in parentheses. [benchmarks.json](benchmarks.json) has every round of every system.
      ${rounds < ROUNDS_MIN ? `**These are too few rounds to trust: take ${ROUNDS_MIN}.**` : ''}
      ${failures(resultsOf(report))}`),
  );
}

function requests({ sections, items, valueBytes }: Report): string {
  const results = inOrder(sections.requests);
  if (results.length === 0) return blocks('### Requests', NOT_MEASURED);

  return blocks(
    '### Requests',
    prose(`There are ${figure(items.requests)} items with values of ${valueBytes} bytes. Requests have the headers of an AWS SDK, and each
      write changes its item. The processor time is that of all three servers for one request.`),
    table(
      ['requests', 'connections'],
      [...FIGURES, '÷ etcd'],
      results.map((result) => [
        WORKS[result.action].name,
        String(result.connections),
        ...ownCells(result),
        ratioCell(result, 'etcd'),
      ]),
    ),
  );
}

function ycsb({ sections, items }: Report): string {
  const results = inOrder(sections.ycsb);
  if (results.length === 0) return blocks('### YCSB', NOT_MEASURED);
  const titleOf = ({ action }: Result) =>
    isYcsb(action) ? `${action.slice(-1).toUpperCase()}: ${WORKS[action].mix}` : action;

  return blocks(
    '### YCSB',
    prose(`${results[0]?.connections} clients run the core workloads on ${figure(items.ycsb)} records with ten fields of 100 bytes. MongoDB
      confirms each linearizable read with a replicated write. Its default reads do not, and may return stale data.`),
    table(
      ['workload'],
      [...FIGURES, '÷ etcd', '÷ MongoDB'],
      results.map((result) => [
        titleOf(result),
        ...ownCells(result),
        ratioCell(result, 'etcd'),
        ratioCell(result, 'MongoDB'),
      ]),
    ),
  );
}

export function indexesOf({ sections, items }: Report): string {
  const [result] = sections.indexes;
  const plain = result?.systems.find(({ name }) => name === NO_INDEX);
  if (!result || !plain) return NOT_MEASURED;
  const ratios = result.systems
    .filter((system) => system !== plain)
    .map(
      ({ name, rounds }) => `${medianRatio(rounds, plain.rounds, 'ops/s').toFixed(2)} with ${name}`,
    );
  return prose(`In [the same run](#beside-etcd-and-mongodb), ${result.connections} connections write to tables of ${figure(items.indexes)} items,
    with new values for every indexed attribute. The indexes have only keys. Against a table without one, the rate is ${ratios.join(' and ')}.`);
}

/** The cells of {@link FIGURES} for Flotilla, which is the first system. */
function ownCells({ systems: [ours] }: Result): string[] {
  if (!ours) return FIGURES.map(() => '');
  return [
    figure(medianOf(ours, 'ops/s')),
    ...latenciesOf(ours),
    `${figure(medianOf(ours, 'cpu'))} µs`,
  ];
}

function latenciesOf(system: Rounds): string[] {
  return (['p50', 'p99'] as const).map((measure) => `${figure(medianOf(system, measure), 2)} ms`);
}

function ratioCell({ systems }: Result, rival: string): string {
  const ratesOf = (system?: Rounds) => system?.rounds.map(MEASURES['ops/s']) ?? [];
  return ratioWithSpread(ratesOf(systems[0]), ratesOf(systems.find(({ name }) => name === rival)));
}

function failures(results: readonly Result[]): string {
  const failed = results.flatMap(({ action, connections, systems }) =>
    systems
      .filter((system) => errorsOf(system) > 0)
      .map(
        (system) =>
          `${errorsOf(system)} of ${system.name} (${WORKS[action].name}, ${connections} connections)`,
      ),
  );
  if (failed.length === 0) return 'No request failed.';
  return prose(`**Some requests failed**, and do not count for the rates: ${failed.join('; ')}.`);
}

/** Wraps a paragraph, but not within a number. */
function prose(text: string): string {
  const lines = [''];
  for (const word of text
    .trim()
    .replace(/\s+/g, ' ')
    .split(/ (?!\d{3}\b)/)) {
    const last = lines.pop() ?? '';
    if (last.length + word.length < WIDTH) lines.push(last ? `${last} ${word}` : word);
    else lines.push(last, word);
  }
  return lines.join('\n');
}

function blocks(...all: readonly string[]): string {
  return all.join('\n\n');
}
