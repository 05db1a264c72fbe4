import type { Pace } from '../../../base/ports/index.ts';
import { ALL_HASHES } from '../../../state/item/index.ts';
import type { DataFolder, Folder, KeyVersion, Run } from '../../backups/index.ts';
import { compareVersions, filesOf, mergeSorted, RunWriter, readRun } from '../../backups/index.ts';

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

/** Writes records that are in any order. */
export async function sortedRun(
  folder: DataFolder,
  records: KeyVersion[],
  files: RunFiles,
  pace: Pace,
): Promise<ImportRun> {
  return {
    ...(await written(folder, [yieldOnce(records.sort(compareVersions))], files, pace)),
    level: 0,
  };
}

/** The runs that are to be merged now, at the end of the list. With `leftMax`, no more follow, and only so many may be left for the loader. */
export function dueRuns(runs: readonly ImportRun[], leftMax?: number): readonly ImportRun[] {
  if (leftMax !== undefined)
    return runs.length > leftMax ? runs.slice(-Math.min(FAN_IN, runs.length - leftMax + 1)) : [];
  const last = runs.slice(-FAN_IN);
  return last.length === FAN_IN && last.every(({ level }) => level === last[0]?.level) ? last : [];
}

export async function mergedRun(
  folder: DataFolder,
  runs: readonly ImportRun[],
  files: RunFiles,
  pace: Pace,
): Promise<ImportRun> {
  const sources = runs.map((run) => readRun(folder, [run.files], ALL_HASHES));
  return { ...(await written(folder, sources, files, pace)), level: (runs[0]?.level ?? 0) + 1 };
}

export async function deleteRuns(folder: Folder, runs: readonly Run[]): Promise<void> {
  for (const { files } of runs)
    for (const { name } of await filesOf(folder, files)) await folder.delete(name);
}

async function written(
  folder: DataFolder,
  sources: Parameters<typeof mergeSorted>[0],
  files: RunFiles,
  pace: Pace,
): Promise<Run> {
  const writer = new RunWriter(folder, 'run', files.bytes, files.form);
  await writer.addAll(mergeSorted(sources), pace);
  return writer.run();
}

async function* yieldOnce<T>(value: T): AsyncGenerator<T, void> {
  yield value;
}
