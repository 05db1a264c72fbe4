import type { BackupState, HashRange } from './backup-types.ts';
import { backupsOf, copiesOfCut } from './backups.ts';
import { lookupOf } from './table-lookup.ts';
import type { ClusterMap, TableId } from './types.ts';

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
    .flatMap(({ id, spec, restore }) =>
      restore ? { id, table: spec.name, done: shareOf(restore.loaded) } : [],
    );
  return { schedule, failures, backups, restores };
}

function shareOf(ranges: readonly HashRange[]): number {
  const placeOf = (hash: string) =>
    hash === '' ? 1 : Number.parseInt(hash.slice(0, 8), 16) / 2 ** 32;
  return ranges.reduce(
    (sum, { hashStart, hashEnd }) => sum + placeOf(hashEnd) - placeOf(hashStart),
    0,
  );
}
