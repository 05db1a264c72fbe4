import { sizeText } from '../../base/bytes/index.ts';
import type { ClusterStatus } from '../../cluster/node/index.ts';
import {
  backupTroubles,
  failureText,
  isoTime,
  isRecent,
  waitText,
} from '../../server/doctor/index.ts';
import type { BackupProgress, JobPace } from '../../state/controller/index.ts';
import { styled } from '../output/print.ts';
import { timeText } from '../output/progress.ts';

export function percent(share: number): string {
  return `${Math.floor(100 * share)} %`;
}

/** For example ", 48.0 MiB/s, about 26 s left". Empty while the pace is not known. */
export function paceText(pace: JobPace | undefined): string {
  if (!pace) return '';
  const { bytesPerSecond, rowsPerSecond, itemsPerSecond, secondsLeft } = pace;
  const bytes = bytesPerSecond === undefined ? '' : `, ${sizeText(bytesPerSecond)}/s`;
  const rows = rowsPerSecond === undefined ? '' : `, ${rowsPerSecond} rows/s`;
  const items = itemsPerSecond === undefined ? '' : `, ${itemsPerSecond} items/s`;
  return `${bytes}${rows}${items}, about ${timeText(secondsLeft)} left`;
}

/** The pace of restores that run side by side. Undefined while one that still loads has none. */
export function paceOfAll(restores: BackupProgress['restores']): JobPace | undefined {
  const loading = restores.filter(({ done }) => done < 1);
  const paces = loading.flatMap(({ pace }) => pace ?? []);
  if (paces.length === 0 || paces.length < loading.length) return undefined;
  const bytesPerSecond = paces.reduce((sum, pace) => sum + (pace.bytesPerSecond ?? 0), 0);
  const secondsLeft = Math.max(...paces.map((pace) => pace.secondsLeft));
  return { ...(bytesPerSecond > 0 && { bytesPerSecond }), secondsLeft };
}

/** The schedule, the work in progress and the recent failures, in one line each. */
export function progressLines(progress: BackupProgress): string[] {
  const { schedule, backups, restores, failures } = progress;
  return [
    ...(schedule
      ? [
          `the next scheduled backup is due at ${isoTime(schedule.dueAt)}, and the newest ${schedule.keep} are kept`,
        ]
      : []),
    ...backups.map(
      ({ id, name, done, pace }) =>
        `backup ${id} (${name}) is being copied: ${percent(done)}${paceText(pace)}`,
    ),
    ...restores.map(
      ({ table, done, pace }) =>
        `table ${table} is being restored: ${done < 1 ? percent(done) + paceText(pace) : 'its indexes are being filled'}`,
    ),
    ...failures
      .filter((failure) => isRecent(failure))
      .map((failure) => styled('yellow', failureText(failure))),
    ...transferLines(progress),
  ];
}

function transferLines({ transfers, transferFailures }: BackupProgress): string[] {
  return [
    ...transfers.map(({ kind, id, table, phase, done, pace, counts: { errors } }) => {
      const doing = {
        waiting: 'waits for the archive to reach its time',
        writing: `is being written: ${percent(done)}`,
        reading: `reads its files: ${percent(done)}`,
        loading: `loads its items: ${percent(done)}`,
        indexing: 'fills its indexes',
      }[phase];
      return `the ${kind} ${id} of table ${table} ${doing}${paceText(pace)}${errors > 0 ? `; bad rows: ${errors}` : ''}`;
    }),
    ...transferFailures
      .filter((failure) => isRecent(failure))
      .map(({ kind, id, table, time, reason }) =>
        styled(
          'yellow',
          `the ${kind} ${id} of table ${table} failed at ${isoTime(time)}: ${reason}`,
        ),
      ),
  ];
}

/** One line for each of these global indexes, which are being filled. */
export function backfillLines(backfills: ClusterStatus['backfills'] = []): string[] {
  return backfills.map(
    ({ table, index, done, pace }) =>
      `index ${index} of table ${table} is being filled: ${percent(done)}${paceText(pace)}`,
  );
}

/** Returns the lines about backups for `flotilla status`. */
export function backupLines(status: ClusterStatus): string[] {
  const away = status.nodes.flatMap(({ name, vitals }) =>
    vitals?.backupStore?.error
      ? styled('red', `${name} cannot use its backup store: ${vitals.backupStore.error}`)
      : [],
  );
  const waits = status.nodes.flatMap(({ name, vitals }) =>
    (vitals?.storeWaits ?? []).map((wait) => styled('yellow', waitText(name, wait))),
  );
  return [
    ...away,
    ...(status.backups ? progressLines(status.backups) : []),
    ...waits,
    ...backupTroubles(status).map(({ text }) => styled('yellow', text)),
  ];
}
