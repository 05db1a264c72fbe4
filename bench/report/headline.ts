/** The paragraph of the project's README. */
import { meanRatio, median } from '../harness/ratios.ts';
import { figure } from '../harness/tables.ts';
import { ALL_FEATURES, RATE, type Report, roundsOf } from './report.ts';

const WIDTH = 140;

export function headlineOf({ requests, steady, writes }: Report): string {
  const ratesOf = (work: string, subject?: string) =>
    roundsOf(requests, `${work}, 66 connections`, RATE, subject);
  const [puts, gets] = ['writes', 'consistent reads'].map((work) => ({
    rate: figure(median(ratesOf(work))),
    times: meanRatio(ratesOf(work), ratesOf(work, 'etcd')).toFixed(2),
  }));
  const ms = (unit: string, subject?: string) =>
    figure(median(roundsOf(steady, 'PutItem, 200 a second', unit, subject)));
  const paragraph = `**How fast it is.** Three nodes on one machine with ${requests?.machine.replace(/ \(.*/, '')} serve ${puts?.rate} durable writes or
    ${gets?.rate} consistent reads a second over 66 connections. That is ${puts?.times} times the writes and ${gets?.times} times the reads of etcd on the
    same machine. At an even rate of 200 writes a second, the median latency is ${ms('p50 ms')} ms and the p99 is ${ms('p99 ms')} ms, against
    ${ms('p50 ms', 'etcd')} ms and ${ms('p99 ms', 'etcd')} ms for etcd. With nested items, two global indexes, a stream and point-in-time recovery, the nodes
    serve ${figure(median(roundsOf(writes, ALL_FEATURES, RATE)))} writes a second. [More figures](docs/benchmarks.md).`;
  if (paragraph.includes('NaN')) throw new Error(`the figures lack a row: ${paragraph}`);
  return wrapped(paragraph);
}

/** Wraps a paragraph, but not within a number. */
function wrapped(text: string): string {
  const lines = [''];
  for (const word of text.replace(/\s+/g, ' ').split(/ (?!\d{3}\b)/)) {
    const last = lines.pop() ?? '';
    if (last.length + word.length < WIDTH) lines.push(last ? `${last} ${word}` : word);
    else lines.push(last, word);
  }
  return lines.join('\n');
}
