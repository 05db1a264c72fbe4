import type { BackupFailure } from '../controller/index.ts';
import type { ClusterStatus } from '../node/index.ts';

/** A failure is shown for so long, in milliseconds. */
export const FAILURE_SHOWN_MS = 24 * 60 * 60_000;
/** An archive that is further behind than this is reported, in milliseconds. */
const ARCHIVE_LAG_MS_MAX = 60_000;

export function isoTime(ms: number): string {
  return new Date(ms).toISOString();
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
