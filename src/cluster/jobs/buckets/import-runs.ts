import { ALL_HASHES } from '../../../state/item/index.ts';
import type { KeyVersion, Run } from '../../backups/index.ts';
import { compareVersions, filesOf, merged, RunWriter, readRun } from '../../backups/index.ts';
import type { TransferTask } from './transfer-task.ts';

// The external sort of an import. Each run that is read has one file in memory, so that their number is bounded.

/** `level` counts the merges that its records have been through. */
export interface ImportRun extends Run {
  readonly level: number;
}

/** The size and the form of the files of a run. */
export interface RunFiles {
  readonly bytes: number;
  readonly form?: 'plain';
}

export const FAN_IN = 16;
/** The number of records that are sorted in one step. */
const SLICE_RECORDS = 2_000;

/** Writes records that are in any order. */
export async function sortedRun(
  task: TransferTask,
  records: readonly KeyVersion[],
  files: RunFiles,
): Promise<ImportRun> {
  const slices: AsyncIterator<readonly KeyVersion[], void>[] = [];
  for (let at = 0; at < records.length; at += SLICE_RECORDS) {
    const slice = records.slice(at, at + SLICE_RECORDS).sort(compareVersions);
    slices.push(only(slice));
    await task.pause();
  }
  return { ...(await written(task, slices, files)), level: 0 };
}

/** The runs that are to be merged now, at the end of the list. With `leftMax`, no more follow, and only so many may be left for the loader. */
export function dueRuns(runs: readonly ImportRun[], leftMax?: number): readonly ImportRun[] {
  if (leftMax !== undefined)
    return runs.length > leftMax ? runs.slice(-Math.min(FAN_IN, runs.length - leftMax + 1)) : [];
  const last = runs.slice(-FAN_IN);
  return last.length === FAN_IN && last.every(({ level }) => level === last[0]?.level) ? last : [];
}

export async function mergedRun(
  task: TransferTask,
  runs: readonly ImportRun[],
  files: RunFiles,
): Promise<ImportRun> {
  const sources = runs.map((run) => readRun(task.folder, [run.files], ALL_HASHES));
  return { ...(await written(task, sources, files)), level: (runs[0]?.level ?? 0) + 1 };
}

export async function deleteRuns({ folder }: TransferTask, runs: readonly Run[]): Promise<void> {
  for (const { files } of runs)
    for (const { name } of await filesOf(folder, files)) await folder.delete(name);
}

async function written(
  task: TransferTask,
  sources: Parameters<typeof merged>[0],
  files: RunFiles,
): Promise<Run> {
  const writer = new RunWriter(task.folder, 'run', files.bytes, files.form);
  for await (const records of merged(sources)) {
    await writer.add(records);
    await task.pace(records.reduce((sum, { key, item }) => sum + key.length + item.length, 0));
  }
  return writer.run();
}

async function* only<T>(value: T): AsyncGenerator<T, void> {
  yield value;
}
