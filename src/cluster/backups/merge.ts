import type { SliceLimits } from '../../base/budgets/index.ts';
import { equalBytes } from '../../base/bytes/index.ts';
import { firstNotBelow } from '../../base/collections/index.ts';
import { invariant } from '../../base/invariant/index.ts';
import type {
  CopiedPart,
  FileRef,
  RestoreSource,
  TableCopy,
} from '../../state/controller/index.ts';
import { type HashRange, hasEveryHashOnce, overlapping } from '../../state/item/index.ts';
import { type DataFolder, Folder, type StoreAccess } from './folder.ts';
import type { ArchiveBase, ArchiveIndex, Base, Run } from './format.ts';
import { compareVersions, filesOf, type KeyVersion, readRun } from './runs.ts';

type Source = AsyncIterator<readonly KeyVersion[], void>;

interface Cursor {
  readonly source: Source;
  records: readonly KeyVersion[];
  at: number;
}

const BATCH: SliceLimits = { items: 2_000, bytes: 512 * 1024 };
/** The memory budget that the runs of a restore share. */
export const RUNS_BYTES = 32 * 1024 * 1024;
/** So many runs can each hold a whole file of the usual size within that budget. With more, each file is read several times. */
export const WHOLE_FILES_MAX = 12;

/** Merges sorted sources in batches, and removes duplicate records. */
export async function* mergeSorted(
  sources: readonly Source[],
  nextLimits = () => BATCH,
): AsyncGenerator<readonly KeyVersion[], void> {
  const headOf = ({ records, at }: Cursor) => records[at] as KeyVersion;
  // Sorted in descending order, so that the last cursor has the next record.
  const cursors: Cursor[] = [];
  const insert = (cursor: Cursor) => {
    const head = headOf(cursor);
    cursors.splice(
      firstNotBelow(cursors, (other) => compareVersions(headOf(other), head) > 0),
      0,
      cursor,
    );
  };
  const refill = async (source: Source) => {
    const { done, value } = await source.next();
    if (!done) insert({ source, records: value, at: 0 });
  };
  for (const source of sources) await refill(source);
  let batch: KeyVersion[] = [];
  let bytes = 0;
  let limits = nextLimits();
  let last: KeyVersion | undefined;
  for (let cursor = cursors.pop(); cursor; cursor = cursors.pop()) {
    const record = headOf(cursor);
    const order = last ? compareVersions(last, record) : -1;
    invariant(order <= 0, 'a source of a merge is not sorted');
    if (order < 0) {
      batch.push(record);
      bytes += record.key.length + record.item.length;
    }
    last = record;
    if (++cursor.at < cursor.records.length) insert(cursor);
    else await refill(cursor.source);
    if (batch.length < limits.items && bytes < limits.bytes) continue;
    yield batch;
    [batch, bytes, limits] = [[], 0, nextLimits()];
  }
  if (batch.length > 0) yield batch;
}

/** The base from which a timestamp is restored. Undefined: the timestamp lies in no window, whatever the resolved timestamp is. */
export function baseFor({ bases }: ArchiveIndex, stamp: number): ArchiveBase | undefined {
  return bases.findLast(({ from, until = stamp }) => from <= stamp && stamp <= until);
}

/** The parts of a base. They must cover every hash exactly once. */
export async function partsOf(folder: DataFolder, file: FileRef): Promise<readonly CopiedPart[]> {
  const parts = await folder.getDocument<CopiedPart[]>(file);
  if (!hasEveryHashOnce(parts)) throw folder.damaged(file, 'does not have every hash once');
  return parts;
}

/** The files that make up the source of a restore. The runs count above the timestamp `after`, and up to `stamp`. */
export interface SourceFiles {
  readonly folder: DataFolder;
  readonly parts: readonly CopiedPart[];
  readonly runs: readonly Run[];
  readonly after: number;
  readonly stamp: number;
}

/** Like {@link itemsOf}, for a caller that reads only one range. */
export async function* itemsFrom(
  access: StoreAccess,
  source: RestoreSource,
  range: HashRange,
): AsyncGenerator<readonly KeyVersion[], void> {
  yield* itemsOf(await filesOfSource(access, source), range);
}

/** What a routine needs to know of the files in order to read a range. */
export type SourceList<Files extends SourceFiles = SourceFiles> = Omit<Files, 'folder'> & {
  readonly path: string;
};

export function listIn<Files extends SourceFiles>(
  { folder, ...files }: Files,
  range: HashRange,
): SourceList<Files> {
  return { ...files, parts: overlapping(files.parts, range), path: folder.path };
}

/** The size of the items and changes in the files. */
export function bytesOfSource({ parts, runs }: Pick<SourceFiles, 'parts' | 'runs'>): number {
  return [...parts, ...runs].reduce((sum, { bytes }) => sum + bytes, 0);
}

/**
 * The items that a table had in a range of hashes, in batches in the order of their keys: the newest version of each key up to the source's
 * timestamp (P5). A batch may be empty, so that the caller can pace the work.
 */
export async function* itemsOf(
  { folder, parts, runs, after, stamp }: SourceFiles,
  range: HashRange,
): AsyncGenerator<readonly KeyVersion[], void> {
  const sources = [
    readRun(
      folder,
      overlapping(parts, range).map(({ files }) => files),
      range,
    ),
    ...runs.map(({ files }) => readRun(folder, [files], range, RUNS_BYTES / runs.length)),
  ];
  let newest: KeyVersion | undefined;
  for await (const batch of mergeSorted(sources)) {
    const items: KeyVersion[] = [];
    for (const record of batch) {
      if (record.stamp > stamp || (record.stamp > 0 && record.stamp <= after)) continue;
      if (newest?.item.length && !equalBytes(newest.key, record.key)) items.push(newest);
      newest = record;
    }
    yield items;
  }
  if (newest?.item.length) yield [newest];
}

export async function filesOfSource(
  access: StoreAccess,
  source: RestoreSource,
): Promise<SourceFiles> {
  const folder = new Folder(access, source.folder);
  if ('base' in source)
    return { folder, parts: await partsOf(folder, source.base), runs: [], after: 0, stamp: 0 };
  if ('runs' in source) {
    const runs = await folder.getDocument<Run[]>(source.runs);
    return { folder, parts: [], runs, after: 0, stamp: Number.MAX_SAFE_INTEGER };
  }
  const { stamp } = source;
  const index = await folder.getDocument<ArchiveIndex>(source.index);
  const base = baseFor(index, stamp);
  if (!base) throw folder.damaged(source.index, `has no base for the timestamp ${stamp}`);
  return filesOfBase(folder, index, base, stamp);
}

/** A base, and the runs that lead from it to a timestamp. */
export async function filesOfBase(
  folder: DataFolder,
  index: ArchiveIndex,
  { parts, after }: ArchiveBase,
  stamp: number,
): Promise<SourceFiles> {
  const runs = index.runs.filter(
    ({ firstStamp, lastStamp }) => lastStamp > after && firstStamp <= stamp,
  );
  return { folder, parts: await partsOf(folder, parts), runs, after, stamp };
}

/**
 * Writes the list of the parts of a complete copy. Other nodes have written their files, and this one may not see them, as when a directory
 * is not shared. `listed` has names that are known to be in the folder.
 */
export async function putBase(
  folder: DataFolder,
  owner: string,
  parts: readonly CopiedPart[],
  listed: ReadonlySet<string>,
): Promise<Base> {
  invariant(hasEveryHashOnce(parts), `the parts of ${owner} do not have every hash once`);
  for (const { files } of parts) {
    for (const file of await filesOf(folder, files))
      if (!listed.has(file.name)) await folder.get(file);
  }
  const sum = (of: (part: CopiedPart) => number) =>
    parts.reduce((total, part) => total + of(part), 0);
  return {
    parts: await folder.putDocument(owner, parts),
    items: sum(({ items }) => items),
    bytes: sum(({ bytes }) => bytes),
  };
}

/** The name prefix of the files of a copy. */
export function ownerOfCopy({ kind, id }: TableCopy): string {
  return kind === 'base' ? `base-${id}` : 'items';
}
