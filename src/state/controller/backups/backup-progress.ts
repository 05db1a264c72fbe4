import { recordWith } from '../records.ts';
import { lookupOf } from '../tables/table-lookup.ts';
import type { ClusterMap, TableId } from '../types.ts';
import type { BackupState, HashRange, TransferFailure, TransferJob } from './backup-types.ts';
import { backupsOf, copiesOfCut } from './backups.ts';
import { transfersOf } from './transfers.ts';

/** The work in progress, as the map shows it. `done` is the share of the hashes, from 0 to 1. */
export interface BackupProgress extends Pick<BackupState, 'schedule' | 'failures'> {
  readonly backups: readonly {
    readonly id: string;
    readonly name: string;
    readonly beganAt: number;
    readonly done: number;
  }[];
  readonly restores: readonly {
    readonly id: TableId;
    readonly table: string;
    readonly done: number;
  }[];
  readonly transfers: readonly TransferProgress[];
  readonly transferFailures: readonly TransferFailure[];
}

/** An export waits for the archive, and then writes. An import reads its files, loads the items, and fills the indexes. */
export interface TransferProgress extends Pick<TransferJob, 'kind' | 'id' | 'counts' | 'done'> {
  readonly table: string;
  readonly phase: 'waiting' | 'writing' | 'reading' | 'loading' | 'indexing';
}

export function backupProgressOf(map: ClusterMap): BackupProgress {
  const { jobs, schedule, failures } = backupsOf(map);
  const backups = jobs.map(({ id, name, beganAt, cut }) => {
    const copies = copiesOfCut(map, cut);
    return {
      id,
      name,
      beganAt,
      done:
        copies.reduce((sum, { copy }) => sum + shareOf(copy.parts), 0) / Math.max(1, copies.length),
    };
  });
  const restores = lookupOf(map.tables)
    .changing()
    .flatMap(({ id, spec, restore, origin }) =>
      restore && origin ? { id, table: spec.name, done: shareOf(restore.loaded) } : [],
    );
  const { jobs: all, failures: transferFailures } = transfersOf(map);
  const transfers = all.flatMap((job) => (job.end ? [] : progressOf(job, map)));
  return { schedule, failures, backups, restores, transfers, transferFailures };
}

function progressOf(job: TransferJob, { tables }: ClusterMap): TransferProgress {
  const { kind, id, tableName: table, counts, done, source } = job;
  const known = { kind, id, table, counts, done };
  if (kind === 'export') return { ...known, phase: source ? 'writing' : 'waiting' };
  const restore = recordWith(tables, job.table)?.restore;
  if (!restore?.source) return { ...known, phase: 'reading' };
  const loaded = shareOf(restore.loaded);
  return { ...known, done: loaded, phase: loaded < 1 ? 'loading' : 'indexing' };
}

export function shareOf(ranges: readonly HashRange[]): number {
  const placeOf = (hash: string) =>
    hash === '' ? 1 : Number.parseInt(hash.slice(0, 8), 16) / 2 ** 32;
  return ranges.reduce(
    (sum, { hashStart, hashEnd }) => sum + placeOf(hashEnd) - placeOf(hashStart),
    0,
  );
}
