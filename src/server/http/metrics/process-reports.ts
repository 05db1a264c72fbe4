import { counter, gauge, type Metric } from './metric.ts';

/** The metrics of one process of a host. */
export interface ProcessReport {
  /** The name of its node. */
  readonly name: string;
  readonly restarts: number;
  /** Undefined if it does not run, or did not respond in time. */
  readonly metrics: readonly Metric[] | undefined;
}

/** Joins the metrics of all processes of a host. Each sample gets the label `process`. */
export function metricsOfHost(reports: readonly ProcessReport[]): readonly Metric[] {
  const byName = new Map<string, Metric>();
  for (const { name: process, metrics = [] } of reports) {
    for (const metric of metrics) {
      const own = metric.samples.map((one) => ({ ...one, labels: { process, ...one.labels } }));
      const samples = [...(byName.get(metric.name)?.samples ?? []), ...own];
      byName.set(metric.name, { ...metric, samples });
    }
  }
  const ofEach = (value: (report: ProcessReport) => number) =>
    reports.map((report) => ({ labels: { process: report.name }, value: value(report) }));
  return [
    ...byName.values(),
    gauge(
      'flotilla_process_up',
      '1 if the `process` has reported its metrics, otherwise 0.',
      ofEach(({ metrics }) => Number(metrics !== undefined)),
    ),
    counter(
      'flotilla_process_restarts_total',
      'Restarts of the `process` by its supervisor.',
      ofEach(({ restarts }) => restarts),
    ),
  ];
}
