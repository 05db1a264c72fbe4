import type { BucketObject } from '../../../base/ports/index.ts';
import type { FileRef } from '../../../state/controller/index.ts';
import type { ImportPlan } from '../../backups/index.ts';
import { publishBadRows, withProblems } from './bad-rows.ts';
import { type Reader, readObjects } from './import-reader.ts';
import { NOTHING_READ, type ReaderState, sizeOfObjects } from './import-routine.ts';
import { deleteRuns, FAN_IN } from './import-runs.ts';
import type { TransferTask } from './transfer-task.ts';

interface ImportState extends ReaderState {
  /** The list of the objects, which is made once. */
  readonly objects: FileRef;
}

/**
 * Finishes an import that began below level 7: on the controller's leader alone, and into runs of JSON. A deposed leader writes the same
 * lists of bad rows as its successor.
 */
export async function readAlone(task: TransferTask, plan: ImportPlan): Promise<void> {
  const { folder, context } = task;
  const from = (await task.lastCheckpoint<ImportState>()) ?? (await begin(task, plan));
  const objects = await folder.getDocument<BucketObject[]>(from.objects);
  const total = sizeOfObjects(objects);
  const reader: Reader = {
    objects,
    stampBase: 0,
    isCompact: false,
    files: { bytes: context.thresholds.backupFileBytes },
    runsMax: FAN_IN,
    async save({ state, counts, bytesRead, badRows, replaced }) {
      const { job } = task;
      if (badRows.length > 0) await publishBadRows(task, job.counts.errors, badRows);
      const done = Math.max(job.done, bytesRead / total);
      const problems = withProblems(job.problems, badRows);
      await task.checkpoint({ ...from, ...state }, { counts, done, problems });
      await deleteRuns(folder, replaced);
    },
  };
  await task.loadFrom(await readObjects(task, plan, reader, from, task.job.counts));
}

async function begin(task: TransferTask, plan: ImportPlan): Promise<ImportState> {
  const objects = await task.folder.putDocument('objects', await task.listObjects(plan));
  const state = { objects, ...NOTHING_READ };
  await task.checkpoint(state, { counts: task.job.counts, done: 0 });
  return state;
}
