import type { ArchiveReport, StoreWait } from '../../base/monitor/index.ts';
import type { ClusterStatus } from '../../cluster/node/index.ts';
import type { BackupFailure } from '../../state/controller/index.ts';

/** How long a failure is reported. */
const FAILURE_SHOWN_MS = 24 * 60 * 60_000;
/** An archive that is further behind than this is reported, in milliseconds. */
const ARCHIVE_LAG_MS_MAX = 60_000;

export function isoTime(ms: number): string {
  return new Date(ms).toISOString();
}

/** Whether a failure is still shown. One that a wrong clock has dated far ahead is not shown until then. */
export function isRecent({ time }: { readonly time: number }, now = Date.now()): boolean {
  return Math.abs(now - time) < FAILURE_SHOWN_MS;
}

export function failureText({ kind, name, time, reason }: BackupFailure): string {
  if (kind === 'archive' || kind === 'store') return `at ${isoTime(time)}, ${reason}`;
  return `the ${kind === 'restore' ? 'restore of table' : kind} ${name} was given up at ${isoTime(time)}: ${reason}`;
}

export function waitText(node: string, { kind, table, reason }: StoreWait): string {
  return `the ${kind} of table ${table} waits on ${node}: ${reason}`;
}

export interface BackupTrouble {
  /** `first`: the table waits for its first base. `lost`: it could be restored before. */
  readonly kind: 'behind' | 'ahead' | 'first' | 'lost' | 'damaged';
  readonly text: string;
}

/** The archives that are behind or cannot be restored, and the backups that are damaged, in one line each. */
export function backupTroubles({ nodes }: ClusterStatus, now = Date.now()): BackupTrouble[] {
  return nodes.flatMap(({ vitals }) => [
    ...(vitals?.archives ?? []).flatMap((report) => troubleOf(report, now) ?? []),
    ...(vitals?.damagedBackups ?? []).map(
      ({ id, problem }): BackupTrouble => ({
        kind: 'damaged',
        text: `the backup ${id} cannot be restored: ${problem}`,
      }),
    ),
  ]);
}

function troubleOf(
  { table, completeAt, isRestorable, wasRestorable, obstacle }: ArchiveReport,
  now: number,
): BackupTrouble | undefined {
  const lagMs = now - completeAt;
  const why = obstacle ? `: ${obstacle}` : '';
  const seconds = Math.round(Math.abs(lagMs) / 1000);
  if (lagMs > ARCHIVE_LAG_MS_MAX)
    return { kind: 'behind', text: `the archive of table ${table} is ${seconds} s behind${why}` };
  if (lagMs < -ARCHIVE_LAG_MS_MAX)
    return {
      kind: 'ahead',
      text: `the archive of table ${table} is dated ${seconds} s ahead of this machine's clock`,
    };
  if (isRestorable) return undefined;
  return {
    kind: wasRestorable ? 'lost' : 'first',
    text: `table ${table} cannot be restored to the present${why || ' until its base is copied'}`,
  };
}
