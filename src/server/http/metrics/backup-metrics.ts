import type { Node } from '../../../cluster/node/index.ts';
import { backupsOf } from '../../../state/controller/index.ts';
import { consumerOf } from '../../../state/store/index.ts';
import { counter, gauge, type Metric } from './metric.ts';

/** The metrics of backups. A node without a store has none, unless its cluster uses one. */
export function backupMetrics({ map, monitor, clusterClock, replicas }: Node): readonly Metric[] {
  const { archives, gaps, damaged } = monitor.backups;
  const { backupStore: store } = monitor.backups.report();
  const { jobs, schedule, failures } = backupsOf(map);
  const now = clusterClock.now();
  const age = (time: number) => Math.max(0, now - time) / 1000;
  const only = (value: number | false | undefined) =>
    typeof value === 'number' ? [{ labels: {}, value }] : [];
  const worst = monitor.backups.worstArchives();
  const segments = map.backups
    ? [...replicas.allData()].flatMap(({ machine }) => [...machine.journal.segments()])
    : [];
  const used = (value: number) => only(map.backups && value);
  return [
    gauge(
      'flotilla_backup_store_up',
      '1 if this node could write to its backup store and list it at the last look, which is once a minute, and the store has the files of the cluster.',
      only(store && Number(store.error === null)),
    ),
    gauge(
      'flotilla_backups_in_progress',
      'Backups of the cluster that are not complete yet.',
      used(jobs.length),
    ),
    gauge(
      'flotilla_backup_age_seconds',
      'Age of the newest complete scheduled backup, or of the schedule if it has none; only with a schedule.',
      only(schedule && age(schedule.newestAt)),
    ),
    gauge(
      'flotilla_backup_interval_seconds',
      'Time between two scheduled backups; only with a schedule.',
      only(schedule && schedule.everyMs / 1000),
    ),
    gauge(
      'flotilla_backup_recent_failures',
      'Backups and restores of the cluster that were given up, and losses in its archives, within the last hour.',
      used(failures.filter(({ time }) => Math.abs(now - time) < 3_600_000).length),
    ),
    gauge(
      'flotilla_backups_damaged',
      "Complete backups of the cluster with a missing or altered file; on the controller's leader.",
      used(damaged.length),
    ),
    gauge(
      'flotilla_archive_lag_seconds',
      "Age of the newest time up to which the changes of a `table` are in the backup store; on the controller's leader, for the 20 tables that are furthest behind.",
      worst.map(({ table, completeAt }) => ({ labels: { table }, value: age(completeAt) })),
    ),
    gauge(
      'flotilla_archive_unrestorable_tables',
      "Tables with point-in-time recovery that wait for a base; on the controller's leader.",
      used(archives.filter(({ isRestorable }) => !isRestorable).length),
    ),
    counter(
      'flotilla_archive_gaps_total',
      'Times that this node has found an archive to have lost changes or times, or has begun a new one.',
      used(gaps),
    ),
    gauge(
      'flotilla_archive_journal_bytes',
      'Size of the records for archives in the replicas of this node.',
      used(
        segments.reduce(
          (sum, one) => sum + (consumerOf(one).kind === 'archive' ? one.bytes : 0),
          0,
        ),
      ),
    ),
  ];
}
