import type { Caller } from '../../../base/workers/index.ts';
import type { DataFile } from '../../../state/controller/index.ts';
import type { HashRange } from '../../../state/item/index.ts';
import {
  type FolderCalls,
  mergeSorted,
  RemoteFolder,
  RunWriter,
  readRun,
} from '../../backups/index.ts';
import { type PaceCalls, paceOf, type RoutineTools } from '../routine-kit.ts';
import type { RunTarget } from './copy-routine.ts';

interface MergeInput extends RunTarget {
  readonly inputs: readonly (readonly DataFile[])[];
  readonly range: HashRange;
}

/** Merges the records that some runs of an archive have in a range of hashes. */
export function mergeRoutine(
  { path, owner, fileBytes, inputs, range }: MergeInput,
  job: Caller<FolderCalls & PaceCalls>,
  { codec }: RoutineTools,
) {
  const folder = new RemoteFolder(job, path, codec);
  return {
    async run() {
      const writer = new RunWriter(folder, owner, fileBytes);
      const pace = paceOf(job);
      await writer.addAll(
        mergeSorted(inputs.map((files) => readRun(folder, [files], range))),
        pace,
      );
      await pace.end();
      return writer.piece();
    },
  };
}
