import type { ClusterStatus } from '../cluster/node/index.ts';
import { backupTroubles, failureText, isoTime, isRecent } from '../server/doctor/index.ts';
import type { BackupProgress } from '../state/controller/index.ts';
import { styled } from './style.ts';

export function percent(share: number): string {
  return `${Math.floor(100 * share)} %`;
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
      ({ id, name, done }) => `backup ${id} (${name}) is being copied: ${percent(done)}`,
    ),
    ...restores.map(
      ({ table, done }) =>
        `table ${table} is being restored: ${done < 1 ? percent(done) : 'its indexes are being filled'}`,
    ),
    ...failures
      .filter((failure) => isRecent(failure))
      .map((failure) => styled('yellow', failureText(failure))),
    ...transferLines(progress),
  ];
}

function transferLines({ transfers, transferFailures }: BackupProgress): string[] {
  return [
    ...transfers.map(({ kind, id, table, phase, done, counts: { errors } }) => {
      const doing = {
        waiting: 'waits for the archive to reach its time',
        writing: `is being written: ${percent(done)}`,
        reading: `reads its files: ${percent(done)}`,
        loading: `loads its items: ${percent(done)}`,
        indexing: 'fills its indexes',
      }[phase];
      return `the ${kind} ${id} of table ${table} ${doing}${errors > 0 ? `; bad rows: ${errors}` : ''}`;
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

/** Returns the lines about backups for `flotilla status`. */
export function backupLines(status: ClusterStatus): string[] {
  const away = status.nodes.flatMap(({ name, vitals }) =>
    vitals?.backupStore?.error
      ? styled('red', `${name} cannot use its backup store: ${vitals.backupStore.error}`)
      : [],
  );
  return [
    ...away,
    ...(status.backups ? progressLines(status.backups) : []),
    ...backupTroubles(status).map(({ text }) => styled('yellow', text)),
  ];
}
