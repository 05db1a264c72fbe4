import { BUCKETS_MS, type Histogram } from '../../../base/monitor/index.ts';
import { setImmediate } from '../../../platform/timers/index.ts';

/** A sample takes up to 10 µs, and there may be thousands of tables. */
const SAMPLES_PER_TURN = 500;
const INFINITIES = new Map([
  [Number.POSITIVE_INFINITY, '+Inf'],
  [Number.NEGATIVE_INFINITY, '-Inf'],
]);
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

/** The metrics in Prometheus' text format 0.0.4. Of samples with equal labels only the first is written, since Prometheus refuses the others. */
export async function exposition(metrics: readonly Metric[]): Promise<string> {
  let text = '';
  let written = 0;
  for (const { name, type, help, samples } of metrics) {
    text += `# HELP ${name} ${escaped(help)}\n# TYPE ${name} ${type}\n`;
    const seen = new Set<string>();
    for (const { metricName = name, labels, value } of samples) {
      if (++written % SAMPLES_PER_TURN === 0) await new Promise((resolve) => setImmediate(resolve));
      const pairs = Object.entries(labels).map(
        ([label, one]) => `${label}="${escaped(one).replaceAll('"', '\\"')}"`,
      );
      const series = pairs.length > 0 ? `${metricName}{${pairs.join(',')}}` : metricName;
      if (!seen.has(series)) text += `${series} ${INFINITIES.get(value) ?? value}\n`;
      seen.add(series);
    }
  }
  return text;
}

function escaped(text: string): string {
  return text.replaceAll('\\', '\\\\').replaceAll('\n', '\\n');
}
