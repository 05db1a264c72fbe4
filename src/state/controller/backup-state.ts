import type { BackupState } from './backup-types.ts';
import type { Change } from './change.ts';
import type { ClusterMap } from './types.ts';

// Reads and sets the part of the map that is about backups.

export const NO_BACKUPS: BackupState = { jobs: [], failures: [], deleted: [] };

export function backupsOf({ backups = NO_BACKUPS }: Pick<ClusterMap, 'backups'>): BackupState {
  return backups;
}

/** The head of a change that sets some members of the state of backups. */
export function headWith(
  map: Omit<ClusterMap, 'number' | 'digest' | 'tables'>,
  set: Partial<BackupState>,
): NonNullable<Change['head']> {
  return { map: { ...map, backups: { ...backupsOf(map), ...set } } };
}
