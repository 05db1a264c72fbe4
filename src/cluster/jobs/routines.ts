import { InvariantError } from '../../base/invariant/index.ts';
import { DiskError } from '../../base/ports/index.ts';
import type { RoutineTable } from '../../base/workers/index.ts';
import { changePageRoutine, DamagedError, TransferError } from '../backups/index.ts';
import { copyRoutine } from './backups/copy-routine.ts';
import { loadRoutine } from './backups/load-routine.ts';
import { mergeRoutine } from './backups/merge-routine.ts';
import { exportRoutine } from './buckets/export-routine.ts';
import { importRoutine } from './buckets/import-routine.ts';
import { sortRoutine } from './indexes/sort-routine.ts';
import type { RoutineTools } from './routine-kit.ts';

/** All that workers run. The errors are those that routines throw or catch. */
export const ROUTINES: RoutineTable<RoutineTools> = {
  routines: [
    copyRoutine,
    loadRoutine,
    mergeRoutine,
    exportRoutine,
    importRoutine,
    sortRoutine,
    changePageRoutine,
  ],
  errors: [InvariantError, DamagedError, TransferError, DiskError],
};
