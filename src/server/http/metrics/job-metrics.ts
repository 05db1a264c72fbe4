import type { JobReport } from '../../../base/monitor/index.ts';
import type { Node } from '../../../cluster/node/index.ts';
import { counter, gauge, type Metric } from './metric.ts';

/** The label for catching up has been `recovery` since 0.2.0. */
const labelsOf = (priority: string) => ({
  priority: priority === 'catchUp' ? 'recovery' : priority,
});

/** The metrics of background work. */
export function jobMetrics({ monitor, background, replicas }: Node): readonly Metric[] {
  const byJob = (count: (job: JobReport) => number) =>
    monitor.jobs.map((job) => ({ labels: { task: job.name }, value: count(job) }));
  const spent = Object.entries(background.spent).map(([priority, value]) => ({
    labels: labelsOf(priority),
    value,
  }));
  const rates = (['catchUp', 'bulk'] as const).map((priority) => ({
    labels: labelsOf(priority),
    value: background.rateOf(priority),
  }));
  let unrewritten = 0;
  for (const { machine } of replicas.allData())
    for (const { jsonFrom, state } of machine.shards())
      if (jsonFrom && state === 'serving') unrewritten++;
  return [
    gauge(
      'flotilla_tasks_running',
      'Background tasks in progress, by `task`.',
      byJob(({ running }) => running),
    ),
    counter(
      'flotilla_task_failures_total',
      'Background tasks that failed and are tried again, by `task`.',
      byJob(({ failures }) => failures),
    ),
    gauge(
      'flotilla_shards_to_rewrite',
      'Shards on this node whose items are still being rewritten in the compact form after an upgrade.',
      unrewritten,
    ),
    gauge(
      'flotilla_indivisible_bytes',
      'Size of the partition keys that keep shards from splitting, in the groups that this node leads.',
      monitor.largeKeys().reduce((sum, { bytes }) => sum + bytes, 0),
    ),
    counter(
      'flotilla_background_bytes_total',
      'Size of the background work that was done, by `priority`.',
      spent,
    ),
    gauge(
      'flotilla_background_budget_bytes',
      'Size of the background work that is allowed in a second, by `priority`.',
      rates,
    ),
    gauge(
      'flotilla_scheduling_delay_seconds',
      'Recent mean wait for the event loop, the log or the network, by which background work is steered.',
      background.delayMs / 1000,
    ),
    counter(
      'flotilla_snapshot_received_bytes_total',
      'Size of the snapshots that this node has received.',
      replicas.snapshots.receivedBytes,
    ),
  ];
}
