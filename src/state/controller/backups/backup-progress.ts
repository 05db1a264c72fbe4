import { hashFraction } from '../../item/index.ts';
import { backupsOf } from '../backup-state.ts';
import type { BackupState, TransferFailure, TransferJob } from '../backup-types.ts';
import { recordWith } from '../records.ts';
import { lookupOf } from '../tables/table-lookup.ts';
import type { ClusterMap, TableId } from '../types.ts';
import { copiedBytes, copiedRanges, copiesOfCut } from './backups.ts';
import { transfersOf, withoutRows } from './transfers.ts';

/** The average since the present phase of a job began, and the time that the rest of the phase takes at that rate. */
export interface JobPace {
  /** Backups and restores have the size of their items by DynamoDB's rules, imports their rows, and backfills their items. */
  readonly bytesPerSecond?: number;
  readonly rowsPerSecond?: number;
  readonly itemsPerSecond?: number;
  readonly secondsLeft: number;
}

/** The work in progress, as the map shows it. `done` is the share of the hashes, from 0 to 1, in which the tables of a backup count by their sizes. */
export interface BackupProgress extends Pick<BackupState, 'schedule' | 'failures'> {
  readonly backups: readonly {
    readonly id: string;
    readonly name: string;
    readonly beganAt: number;
    readonly done: number;
    readonly pace?: JobPace | undefined;
  }[];
  readonly restores: readonly {
    readonly id: TableId;
    readonly table: string;
    /** The size of its items, if that is known. */
    readonly bytes?: number | undefined;
    readonly done: number;
    readonly pace?: JobPace | undefined;
  }[];
  readonly transfers: readonly TransferProgress[];
  readonly transferFailures: readonly TransferFailure[];
}

/** An export waits for the archive, and then writes. An import reads its files, loads the items, and fills the indexes. */
export interface TransferProgress extends Pick<TransferJob, 'kind' | 'id' | 'counts' | 'done'> {
  readonly table: string;
  readonly phase: 'waiting' | 'writing' | 'reading' | 'loading' | 'indexing';
  readonly pace?: JobPace | undefined;
}

/** `now` is the time of day in milliseconds. */
export function backupProgressOf(map: ClusterMap, now: number): BackupProgress {
  const { jobs, schedule, failures } = backupsOf(map);
  const backups = jobs.map(({ id, name, beganAt, cut, cutAt }) => {
    const copies = copiesOfCut(map, cut);
    const shares = copies.map(({ copy }) => ({
      done: hashFraction(copiedRanges(copy)),
      bytes: copy.size,
    }));
    const done = weightedShare(shares);
    const bytes = copies.reduce((sum, { copy }) => sum + copiedBytes(copy), 0);
    // A large table shows its work only with its first checkpoint. Until then, small tables that are done say nothing about the rate.
    const begun = weightedShare(shares.map((one) => ({ ...one, done: Math.ceil(one.done) })));
    const pace = begun >= 1 / 2 ? paceOf(done, cutAt, now, 'bytesPerSecond', bytes) : undefined;
    return { id, name, beganAt, done, pace };
  });
  const restores = lookupOf(map.tables)
    .changing()
    .flatMap(({ id, spec, restore, origin, createdAt }) => {
      if (!restore || !origin) return [];
      const done = hashFraction(restore.loaded);
      const bytes = done * (restore.source?.bytes ?? 0);
      return {
        id,
        table: spec.name,
        bytes: restore.source?.bytes,
        done,
        pace: paceOf(done, createdAt, now, 'bytesPerSecond', bytes),
      };
    });
  const { jobs: all, failures: failed } = transfersOf(map);
  const transferFailures = failed.map((one) => ({ ...one, reason: withoutRows(one.reason) }));
  const transfers = all.flatMap((job) => (job.end ? [] : progressOf(job, map, now)));
  return { schedule, failures, backups, restores, transfers, transferFailures };
}

function progressOf(job: TransferJob, { tables }: ClusterMap, now: number): TransferProgress {
  const { kind, id, tableName: table, counts, done, source, beganAt } = job;
  const known = { kind, id, table, counts, done };
  if (kind === 'export') return { ...known, phase: source ? 'writing' : 'waiting' };
  const restore = recordWith(tables, job.table)?.restore;
  if (!restore?.source)
    return {
      ...known,
      phase: 'reading',
      pace: paceOf(done, beganAt, now, 'rowsPerSecond', counts.items),
    };
  const loaded = hashFraction(restore.loaded);
  const pace = paceOf(loaded, restore.source.readAt, now, 'rowsPerSecond', loaded * counts.items);
  return { ...known, done: loaded, phase: loaded < 1 ? 'loading' : 'indexing', pace };
}

/** Undefined before the first checkpoint of a phase, and after its last. `amount` is the work so far. */
function paceOf(
  done: number,
  since: number | undefined,
  now: number,
  unit: 'bytesPerSecond' | 'rowsPerSecond',
  amount: number,
): JobPace | undefined {
  const seconds = (now - (since ?? now)) / 1000;
  if (seconds <= 0 || done <= 0 || done >= 1) return undefined;
  return {
    ...(amount > 0 && { [unit]: Math.round(amount / seconds) }),
    secondsLeft: Math.ceil((seconds * (1 - done)) / done),
  };
}

/** The progress of several tables together. An empty table counts a little, so that the whole is not done before it is. */
export function weightedShare(
  tables: readonly { readonly done: number; readonly bytes?: number | undefined }[],
): number {
  let [done, all] = [0, 0];
  for (const table of tables) {
    const weight = Math.max(1, table.bytes ?? 0);
    done += weight * table.done;
    all += weight;
  }
  return done / Math.max(1, all);
}
