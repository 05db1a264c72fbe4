import { fromMs, toMs, wait } from '../../../base/ports/index.ts';
import type { ArchivedTable, Backups } from '../../../cluster/backups/index.ts';
import {
  hasChanges,
  isRestorableTo,
  nextSecond,
  offeredWindows,
  SECOND,
  timeText,
} from '../../../cluster/backups/index.ts';
import type { ClusterMap, Table } from '../../../state/controller/index.ts';
import { ApiError } from '../errors.ts';

// Turns the times of a request into timestamps of a table's archive, and refuses those that the archive lacks.

/** The tolerated clock skew of a client that asks for the present time. */
const AHEAD_MS_MAX = 2_000;

export function unavailable(name: string, table: Table | undefined): ApiError {
  if (!table || table.status === 'DELETING')
    return new ApiError('TableNotFoundException', `Table not found: ${name}`);
  const reason = table.archive ? 'is still being prepared' : 'is not enabled';
  return new ApiError(
    'PointInTimeRecoveryUnavailableException',
    `Point in time recovery ${reason} for table '${name}'`,
  );
}

/** The archive begins within the second before EarliestRestorableDateTime. As in DynamoDB, a time before that is refused. */
export function isBeforeOffered(archived: ArchivedTable, stamp: number): boolean {
  return toMs(stamp) < (offeredWindows(archived)[0]?.[0] ?? 0);
}

async function archiveOf(backups: Backups, map: ClusterMap, table: Table) {
  const head = await backups.head(map);
  const archived = head?.tables.find(({ id }) => id === table.archive?.id);
  if (!head || !archived?.windows.length) throw unavailable(table.spec.name, table);
  const limit = fromMs(backups.now() + AHEAD_MS_MAX);
  /** Whether the archive has the timestamp, or is going to reach it soon. */
  const offers = (stamp: number) =>
    isRestorableTo(archived, stamp) || (stamp > archived.sealed && stamp <= limit);
  return { head, archived, offers };
}

/**
 * The next whole second (P13), which is above the timestamps of all writes that this node has acknowledged. It resolves
 * after that second, so that a write which is sent after the response has a later timestamp.
 */
async function present(backups: Backups): Promise<number> {
  // Timestamps are ahead of this node's time if a leader's clock is, or if the time has been set back.
  const { timestamps, clock } = backups.client;
  const [now, least] = [backups.now(), timestamps.newest + 1];
  const stamp = nextSecond(Math.max(fromMs(now + 1), least));
  if (stamp > fromMs(now + AHEAD_MS_MAX)) return least;
  await wait(clock, toMs(stamp) + 1 - now);
  return stamp;
}

/** The instant of a full export, by default the present. The archive may not have reached it yet. */
export async function exportTimestamp(
  backups: Backups,
  map: ClusterMap,
  table: Table,
  seconds: number | undefined,
): Promise<number> {
  const { archived, offers } = await archiveOf(backups, map, table);
  if (seconds === undefined) return present(backups);
  const stamp = Math.round(SECOND * seconds);
  if (offers(stamp) && !isBeforeOffered(archived, stamp)) return stamp;
  const hasExisted = toMs(stamp) >= table.createdAt && toMs(stamp) <= backups.now();
  throw new ApiError(
    'InvalidExportTimeException',
    hasExisted
      ? 'Point in Time Recovery is not available for specified export time'
      : 'Export Time is invalid: it must be between EarliestRestorableDateTime and the present',
  );
}

/** The first and the last timestamp of the changes from one time to just before another, by default the present (P23). Without a first time, the archive needs only the last one. */
export async function exportPeriod(
  backups: Backups,
  map: ClusterMap,
  table: Table,
  fromSeconds: number | undefined,
  toSeconds: number | undefined,
) {
  const { head, archived, offers } = await archiveOf(backups, map, table);
  const from = Math.round(SECOND * (fromSeconds ?? 0));
  const to = toSeconds === undefined ? await present(backups) : Math.round(SECOND * toSeconds);
  if (from >= to)
    throw new ApiError('InvalidExportTimeException', 'The period must begin before it ends');
  const stamp = to - 1;
  const isWhole =
    fromSeconds === undefined
      ? offers(stamp) ||
        isRestorableTo(archived, to) ||
        (toSeconds === undefined && stamp > archived.sealed)
      : (toSeconds === undefined || offers(stamp)) &&
        (await hasChanges(backups.catalogue.access, head.archive, archived, from, stamp));
  if (isWhole) return { from, stamp, head, archived };
  const windows = offeredWindows(archived).map((times) => times.map(timeText).join(' to '));
  const lacking = fromSeconds === undefined ? 'that time' : 'a part of that period';
  throw new ApiError(
    'InvalidExportTimeException',
    `The archive of table '${table.spec.name}' lacks ${lacking}. It has ${windows.slice(-5).join(', and ')}, and an export may end at the present`,
  );
}
