import { type BackupSchedule, backupsOf, storeIdOf } from '../../state/controller/index.ts';
import { BackupRefusal, type Backups } from './backups.ts';

/** The number of backups that the first schedule of a cluster keeps, unless it says otherwise. */
const KEEP = 7;

export interface ScheduleChange {
  readonly everyMs?: number | undefined;
  readonly keep?: number | undefined;
}

/**
 * Completes a change of the schedule with the settings that it does not name. Rejects with `BackupRefusal` if the default would have to decide
 * about the backups of an earlier schedule.
 */
export async function completeSchedule(
  backups: Backups,
  change: ScheduleChange,
): Promise<BackupSchedule> {
  backups.needStore();
  const map = await backups.map();
  const present = backupsOf(map).schedule;
  const { everyMs = present?.everyMs, keep = present?.keep } = change;
  if (everyMs === undefined)
    throw new BackupRefusal('invalid', 'the cluster has no schedule yet: give --every');
  if (keep !== undefined) return { everyMs, keep };
  const { manifests } = await backups.catalogue.backups();
  const { length } = manifests.filter((one) => one.isScheduled && one.clusterId === storeIdOf(map));
  if (length === 0) return { everyMs, keep: KEEP };
  throw new BackupRefusal(
    'invalid',
    `the new schedule would also delete the backups of an earlier one, of which the store has ${length}: give --keep`,
  );
}
