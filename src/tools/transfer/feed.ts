import { existsSync } from 'node:fs';
import { mkdtemp, readdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { makeDirectories, syncDirectory, systemErrorCode } from '../../platform/system/index.ts';
import { errorSummary } from '../client/index.ts';
import type { Members } from '../formats/index.ts';
import type { ParquetColumn } from '../parquet/index.ts';
import { readSaved, replaceFile, withPathInError } from './files.ts';
import type { Table } from './table.ts';

/*
 * A feed is a directory with a numbered file for each run (M9). It needs no lock, and no clock but the cluster's.
 *
 * 1. A run writes its data and its manifest to a new folder in `_runs/`, under names that no reader looks for.
 * 2. It commits by renaming that folder to the next number. That fails if another run has taken the number, and the run then begins again.
 * 3. It moves the data to the feed's directory. Each run first does that for the last one, which may have been killed before.
 *
 * The folders of old runs stay, so that a run which wakes up late finds its number taken.
 */

export const RUNS = '_runs';
const [FORMAT, MANIFEST, DATA] = ['flotilla-feed-1', 'manifest.json', 'data'] as const;
const FILE = /^\d{8}\.\w+$/;
const ANEW = 'begin a new feed in an empty directory, and read that instead of this one';
/** The cluster's reasons for lacking the changes since the last run. */
const GAP = /lacks a part of that period|recovery is (not enabled|still being prepared)/;

interface Written {
  /** The run has the writes before this time, in milliseconds since the Unix epoch. */
  readonly to: number;
  readonly itemCount: number;
  readonly columns: readonly ParquetColumn[] | undefined;
}

interface Manifest extends Written {
  readonly format: typeof FORMAT;
  readonly table: string;
  /** The format and the filter, which all runs share. */
  readonly settings: Members;
  /** A later run without changes has no file. */
  readonly file: string | undefined;
  /** The number of files of this run and of all before it. */
  readonly fileCount: number;
}

interface FeedOptions {
  readonly format: string;
  readonly filter?: Members | undefined;
  readonly notice: (message: string) => void;
}

/** Adds a run, and resolves with the path of its file. `write` exports the changes since `last` to a path, or at first all items. */
export async function extendFeed(
  table: Table,
  directory: string,
  { format, filter, notice }: FeedOptions,
  write: (path: string, last: Written | undefined) => Promise<Written>,
): Promise<string | undefined> {
  const settings: Members = JSON.parse(JSON.stringify({ format, filter }));
  const runs = join(directory, RUNS);
  for (;;) {
    const { number, last } = await lastRunIn(directory, notice);
    if (last && !table.is(last.table))
      throw new Error(`${directory} is the feed of another table, or of a deleted one: ${ANEW}`);
    if (last && !isDeepStrictEqual(last.settings, settings))
      throw new Error(
        `${directory} has the settings ${JSON.stringify(last.settings)}: give the same ones, or ${ANEW}`,
      );
    const name = nameOf(number + 1);
    const partial = await withPathInError(runs, mkdtemp(join(runs, `${name}.partial-`)));
    let manifest: Manifest;
    try {
      const written = await write(join(partial, DATA), last);
      const hasFile = !last || written.itemCount > 0;
      const file = hasFile ? `${name}.${format.replace('dynamodb-', '')}` : undefined;
      const fileCount = (last?.fileCount ?? 0) + Number(hasFile);
      manifest = { format: FORMAT, table: table.identity, settings, file, fileCount, ...written };
      if (!hasFile) await rm(join(partial, DATA));
      await replaceFile(join(partial, MANIFEST), JSON.stringify(manifest));
      await syncDirectory(partial);
      await rename(partial, join(runs, name));
    } catch (error) {
      await remove(partial);
      table.client.retries.stopping?.throwIfAborted();
      if (existsSync(join(runs, name, MANIFEST))) {
        notice('another run has extended the feed meanwhile; continuing from its end');
        continue;
      }
      if (!last || !GAP.test(errorSummary(error))) throw error;
      const end = new Date(last.to).toISOString();
      throw new Error(
        `${directory} cannot continue from ${end}: ${ANEW} (${errorSummary(error)})`,
        { cause: error },
      );
    }
    await publish(directory, name, manifest);
    // The other attempts at this number have been killed, or have lost.
    for (const other of await readdir(runs))
      if (other.includes('.partial-') && Number.parseInt(other, 10) <= number + 1)
        await remove(join(runs, other));
    return manifest.file && join(directory, manifest.file);
  }
}

/** Finds the last committed run, and finishes it. The number is 0 for a new feed. */
async function lastRunIn(directory: string, notice: FeedOptions['notice']) {
  const runs = join(directory, RUNS);
  makeDirectories(directory);
  // A file appears only after its run, so the files are listed first.
  const listed = (await readdir(directory)).filter((name) => !/^[._]|^lost\+found$/.test(name));
  const names = existsSync(runs) ? await readdir(runs) : [];
  const number = names.reduce((most, name) => Math.max(most, Number(name) || 0), 0);
  // A copy may have newer files than runs. To repeat these runs would replace some files, and leave the rows of others for ever.
  const stray = listed.find(
    (name) => number === 0 || (FILE.test(name) && Number.parseInt(name, 10) > number),
  );
  if (stray)
    throw new Error(`${directory} has ${stray}, which none of its runs has written: ${ANEW}`);
  if (number === 0) {
    makeDirectories(runs);
    return { number };
  }
  const last = await readSaved<Manifest>(join(runs, nameOf(number), MANIFEST), FORMAT);
  if (!last) throw new Error(`${join(runs, nameOf(number))} lacks its ${MANIFEST}: ${ANEW}`);
  await publish(directory, nameOf(number), last);
  const files = (await readdir(directory)).filter((name) => FILE.test(name));
  if (files.length < last.fileCount)
    notice(
      `${directory} has only ${files.length} of its ${last.fileCount} files, which alone do not give the table`,
    );
  return { number, last };
}

async function publish(directory: string, name: string, { file }: Manifest): Promise<void> {
  await syncDirectory(join(directory, RUNS));
  if (file === undefined) return;
  await rename(join(directory, RUNS, name, DATA), join(directory, file)).catch((error: unknown) => {
    // It has been moved before.
    if (systemErrorCode(error) !== 'ENOENT') throw error;
  });
  await syncDirectory(directory);
}

function nameOf(number: number): string {
  return String(number).padStart(8, '0');
}

/** Its run may still be writing to the folder. What remains is removed by the next one. */
function remove(partial: string): Promise<void> {
  return rm(partial, { recursive: true, force: true }).catch(() => {});
}
