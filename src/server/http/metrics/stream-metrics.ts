import type { TriggerReport } from '../../../base/monitor/index.ts';
import { streamSpaceUsed } from '../../../base/monitor/index.ts';
import type { Node } from '../../../cluster/node/index.ts';
import { THRESHOLDS } from '../../../state/controller/index.ts';
import { gauge, type Metric } from './metric.ts';

/** The metrics of the triggers and the journals. Groups that have no segment of a stream are left out. */
export function streamMetrics(node: Node): readonly Metric[] {
  const now = node.clusterClock.now();
  const journals = Array.from(node.replicas.allData(), ({ replica, machine: { journal } }) => ({
    labels: { group: `${replica.group}` },
    journal,
  })).filter(({ journal }) => !journal.isEmpty);
  const ofTriggers = (measure: (report: TriggerReport) => number | null) =>
    (node.monitor.triggers()?.reports ?? []).flatMap((report) => {
      const { table, name: trigger, checkpointTable: checkpoints } = report;
      const value = measure(report);
      return value === null ? [] : { labels: { table, trigger, checkpoints }, value };
    });
  return [
    gauge(
      'flotilla_trigger_lag_seconds',
      "Age of the oldest record that a `trigger` of a `table` has not handled, by its table of `checkpoints`. Only the controller's leader reports it.",
      ofTriggers(({ lagSeconds }) => lagSeconds),
    ),
    gauge(
      'flotilla_trigger_running',
      '1 if a process runs that trigger, otherwise 0.',
      ofTriggers(({ isRunning }) => Number(isRunning)),
    ),
    gauge(
      'flotilla_stream_bytes',
      'Size of the stream records in the replica of each `group` here.',
      journals.map(({ labels, journal }) => ({ labels, value: journal.bytes })),
    ),
    gauge(
      'flotilla_stream_retention_seconds',
      'For how long back each `group` with a replica here has all its stream records: 86400, unless `--stream-size` has made it delete younger ones.',
      journals.map(({ labels, journal }) => ({
        labels,
        value: Math.max(0, Math.min(THRESHOLDS.journalMs, now - journal.trimmedTime)) / 1000,
      })),
    ),
    gauge(
      'flotilla_stream_space_used_ratio',
      'How much of their space on this disk the records of all streams have used; only from 0.25 on, for the ten largest. At 1, the `table` is refused writes.',
      node.monitor
        .streamSpace()
        .filter(({ isDisabled }) => !isDisabled)
        .map((stream) => ({ labels: { table: stream.table }, value: streamSpaceUsed(stream) })),
    ),
  ];
}
