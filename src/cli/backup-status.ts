import type { BackupFailure, BackupProgress } from '../controller/index.ts';
import type { ClusterStatus } from '../node/index.ts';
import { styled } from './style.ts';

/** A failure is shown for so long, in milliseconds. */
export const FAILURE_SHOWN_MS = 24 * 60 * 60_000;
/** An archive that is further behind than this is reported, in milliseconds. */
export const ARCHIVE_LAG_MS_MAX = 60_000;

export function isoTime(ms: number): string {
  return new Date(ms).toISOString();
}

export function percent(share: number): string {
  return `${Math.floor(100 * share)} %`;
}

/** The schedule, the work in progress and the recent failures, in one line each. */
export function progressLines({ schedule, backups, restores, failures }: BackupProgress): string[] {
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
      .filter(({ time }) => Date.now() - time < FAILURE_SHOWN_MS)
      .map((failure) => styled('yellow', failureText(failure))),
  ];
}

export function failureText({ kind, name, time, reason }: BackupFailure): string {
  return `the ${kind === 'restore' ? 'restore of table' : kind} ${name} was given up at ${isoTime(time)}: ${reason}`;
}

/** The archives that are behind or cannot be restored, in one line each. */
export function archiveTroubles({
  nodes,
}: ClusterStatus): { readonly isBehind: boolean; readonly text: string }[] {
  return nodes.flatMap(({ vitals }) =>
    (vitals?.archives ?? []).flatMap(({ table, completeAt, isRestorable, obstacle }) => {
      const lagMs = Date.now() - completeAt;
      if (lagMs > ARCHIVE_LAG_MS_MAX)
        return {
          isBehind: true,
          text: `the archive of table ${table} is ${Math.round(lagMs / 1000)} s behind${obstacle ? `: ${obstacle}` : ''}`,
        };
      return isRestorable
        ? []
        : {
            isBehind: false,
            text: `table ${table} cannot be restored to the present until its base is copied${obstacle ? `: ${obstacle}` : ''}`,
          };
    }),
  );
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
    ...archiveTroubles(status).map(({ text }) => styled('yellow', text)),
  ];
}
