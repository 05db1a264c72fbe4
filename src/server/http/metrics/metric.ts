import { BUCKETS_MS, type Histogram } from '../../../base/monitor/index.ts';
import { setImmediate } from '../../../platform/timers/index.ts';

/** A sample takes up to 10 µs, and there may be thousands of tables. */
const SAMPLES_PER_TURN = 500;
const BOUNDS = [...BUCKETS_MS.map((ms) => `${ms / 1000}`), '+Inf'];

/** One metric of Prometheus with all of its samples. */
export interface Metric {
  readonly name: string;
  readonly type: 'counter' | 'gauge' | 'histogram';
  readonly help: string;
  readonly samples: readonly Sample[];
}

interface Sample {
  /** The samples of a histogram have longer names than their metric. */
  readonly metricName?: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

/**
 * A number that only grows until the process exits. Names say the base unit, such as `_seconds` or
 * `_bytes`, and those of counters end in `_total`.
 */
export function counter(name: string, help: string, value: number | readonly Sample[]): Metric {
  return { name, type: 'counter', help, samples: samplesOf(value) };
}

/** A number that rises and falls. */
export function gauge(name: string, help: string, value: number | readonly Sample[]): Metric {
  return { name, type: 'gauge', help, samples: samplesOf(value) };
}

function samplesOf(value: number | readonly Sample[]): readonly Sample[] {
  return typeof value === 'number' ? [{ labels: {}, value }] : value;
}

/** Durations in seconds, with one histogram for each set of labels. */
export function histogram(
  name: string,
  help: string,
  series: readonly { readonly labels: Sample['labels']; readonly durations: Histogram }[],
): Metric {
  const samples = series.flatMap(({ labels, durations: { counts, sumMs } }) => {
    let total = 0;
    const buckets = BOUNDS.map((le, i) => {
      total += counts[i] ?? 0;
      return { metricName: `${name}_bucket`, labels: { ...labels, le }, value: total };
    });
    return [
      ...buckets,
      { metricName: `${name}_sum`, labels, value: sumMs / 1000 },
      { metricName: `${name}_count`, labels, value: total },
    ];
  });
  return { name, type: 'histogram', help, samples };
}

export const EXPOSITION_TYPE = 'text/plain; version=0.0.4; charset=utf-8';

/**
 * The metrics in Prometheus' text format 0.0.4. prom-client's own counters cost too much for each request, and `aggregate` is its way to
 * take numbers that were counted elsewhere.
 */
export async function exposition(metrics: readonly Metric[]): Promise<string> {
  // To load it at the start would delay every node.
  const { AggregatorRegistry } = await import('prom-client');
  let text = '';
  for (const { samples, ...head } of metrics) {
    const textFrom = (at: number) => {
      const values = samples.slice(at, at + SAMPLES_PER_TURN);
      return AggregatorRegistry.aggregate([[{ ...head, values, aggregator: 'first' }]]).metrics();
    };
    // Only the gauges of sizes have a sample for each of thousands of tables. The library would take most of a scrape's time for them.
    const isDirect = head.type === 'gauge' && samples.length > SAMPLES_PER_TURN;
    text += await textFrom(isDirect ? samples.length : 0);
    for (let at = isDirect ? 0 : SAMPLES_PER_TURN; at < samples.length; at += SAMPLES_PER_TURN) {
      await new Promise((resolve) => setImmediate(resolve));
      text += isDirect
        ? linesOf(head.name, samples.slice(at, at + SAMPLES_PER_TURN))
        : (await textFrom(at)).replace(/^(#.*\n)+/, '');
    }
  }
  return text;
}

function linesOf(name: string, samples: readonly Sample[]): string {
  let text = '';
  for (const { labels, value } of samples) {
    const pairs = Object.entries(labels).map(
      ([label, one]) => `${label}="${one.replace(/["\\]/g, '\\$&').replaceAll('\n', '\\n')}"`,
    );
    text += `${name}{${pairs.join(',')}} ${value}\n`;
  }
  return text;
}
