import type { SliceLimits } from '../../base/budgets/index.ts';
import { afterKey, compareBytes, equalBytes, fromHex, readU32 } from '../../base/bytes/index.ts';
import { firstNotBelow } from '../../base/collections/index.ts';
import type { DataFile, FileList, FileRef } from '../../state/controller/index.ts';
import { type HashRange, isSameItem, overlapping } from '../../state/item/index.ts';
import { type DataFolder, Folder, type StoreAccess } from './folder.ts';
import { type ArchivedTable, type ArchiveIndex, archiveFolder } from './format.ts';
import { baseFor, filesOfBase, mergeSorted, RUNS_BYTES, type SourceFiles } from './merge.ts';
import { filesOf, hashOf, type KeyVersion, readDataFile, readRun } from './runs.ts';
import { isRestorableTo } from './snapshots.ts';

// What has changed in a table between two timestamps of its archive (P23). The archive has only new images, so the old image of an item
// is its version in an earlier run or in the base.

/** The files that have the changes above the timestamp `before` and up to `stamp`, and the items that these have replaced. */
export interface ChangeFiles extends SourceFiles {
  /** {@link BEFORE_ALL} makes every item a new one. */
  readonly before: number;
  readonly keyNames: readonly string[];
}

/** An item that differs between the two timestamps. An image is undefined if there was no item. */
export interface Change {
  readonly key: Uint8Array;
  /** The timestamp of its last write. */
  readonly stamp: number;
  readonly oldImage: KeyVersion | undefined;
  readonly newImage: KeyVersion | undefined;
}

/** A bounded piece of work. All changes of the keys below `next` have been given. */
export interface ChangeStep {
  readonly changes: readonly Change[];
  readonly next: Uint8Array;
}

/** The keys from `first` to `last` that were written, by the first four bytes of their hashes. With only `first`, they are all from there on. */
interface Written {
  readonly hashes?: readonly number[];
  readonly first: Uint8Array;
  readonly last?: Uint8Array;
}

/** It lies below the timestamp 0, which the items of a base have. */
export const BEFORE_ALL = -1;

/** Each record of the second pass may have needed a file of its own. */
const STEP: SliceLimits = { items: 32, bytes: 512 * 1024 };
/** A slice reads this many files of each run, on the average. The next slice reads the last ones again. */
const FILES_IN_A_SLICE = 4;

/**
 * The timestamp of the state just before a time. A full export of that time has this state, and the changes from that time on begin with
 * it, so that the two meet without a gap or an overlap. A window has no state before its first timestamp, which therefore stands for that.
 */
export function stampBefore(index: ArchiveIndex, time: number): number {
  return baseFor(index, time - 1) ? time - 1 : time;
}

function startOfChanges(index: ArchiveIndex, from: number, stamp: number) {
  const before = Math.min(stampBefore(index, from), stamp);
  const base = baseFor(index, before);
  return base && stamp <= (base.until ?? stamp) ? { base, before } : undefined;
}

/**
 * Whether the archive has the table as it was at `from`, and has lost no change from then up to `stamp`. Times between the two may be
 * ambiguous. A `from` that the archive has not reached yet counts as its present.
 */
export async function hasChanges(
  access: StoreAccess,
  archive: string,
  table: ArchivedTable,
  from: number,
  stamp: number,
): Promise<boolean> {
  const first = Math.min(from, table.sealed);
  if (!isRestorableTo(table, first)) return false;
  const folder = new Folder(access, archiveFolder(archive));
  const index = await folder.getDocument<ArchiveIndex>(table.index);
  return startOfChanges(index, first, stamp) !== undefined;
}

/** The archive must have these changes: see {@link hasChanges}. Without `from`, they lead from an empty table to that of a full export. */
export async function filesOfChanges(
  access: StoreAccess,
  source: { readonly folder: string; readonly index: FileRef; readonly stamp: number },
  from: number | undefined,
): Promise<ChangeFiles> {
  const folder = new Folder(access, source.folder);
  const index = await folder.getDocument<ArchiveIndex>(source.index);
  const stamp = from === undefined ? stampBefore(index, source.stamp + 1) : source.stamp;
  const found = startOfChanges(index, from ?? stamp + 1, stamp);
  if (!found)
    throw folder.damaged(source.index, `lacks the changes from the timestamp ${from ?? stamp} on`);
  const { partitionKey, sortKey } = index.table.spec;
  return {
    ...(await filesOfBase(folder, index, found.base, stamp)),
    before: from === undefined ? BEFORE_ALL : found.before,
    keyNames: sortKey ? [partitionKey.name, sortKey.name] : [partitionKey.name],
  };
}

/**
 * The changes in a range of hashes from the key `first` on, in the order of their keys. Each slice of up to `hashesMax` hashes takes two
 * passes. The first finds the keys that were written. The second reads only the files that can have a version of those.
 */
export async function* changesOf(
  files: ChangeFiles,
  range: HashRange,
  first: Uint8Array,
  hashesMax: number,
): AsyncGenerator<ChangeStep, void> {
  const { folder, before, stamp } = files;
  const runs = await Promise.all(
    files.runs.map(async (run) => ({ ...run, files: await filesOf(folder, run.files) })),
  );
  const recent = runs.filter(({ lastStamp }) => lastStamp > before);
  const sliceBytes =
    FILES_IN_A_SLICE * recent.reduce((sum, run) => sum + run.bytes / run.files.length, 0);
  const lowest = fromHex(range.hashStart);
  let start: Uint8Array | undefined = compareBytes(first, lowest) > 0 ? first : lowest;
  if (before === BEFORE_ALL)
    return yield* compareImages({ ...files, runs }, range, { first: start });
  while (start) {
    const from: Uint8Array = start;
    const hashes: number[] = [];
    let written: Written | undefined;
    let [bytes, key] = [0, from];
    start = undefined;
    const share = RUNS_BYTES / recent.length;
    for await (const batch of mergeSorted(
      recent.map((run) => readFrom(folder, [run.files], range, from, share)),
    )) {
      for (const record of batch) {
        if ((bytes > sliceBytes || hashes.length >= hashesMax) && !equalBytes(record.key, key)) {
          start = record.key.slice();
          break;
        }
        ({ key } = record);
        bytes += key.length + record.item.length;
        if (record.stamp <= before || record.stamp > stamp) continue;
        if (hashes.at(-1) !== readU32(key, 0)) hashes.push(readU32(key, 0));
        written = { hashes, first: written?.first ?? key, last: key };
      }
      if (start) break;
      yield { changes: [], next: written?.first ?? key };
    }
    if (written) yield* compareImages({ ...files, runs }, range, written);
    if (start) yield { changes: [], next: start };
  }
}

async function* compareImages(
  { folder, parts, runs, after, before, stamp }: ChangeFiles,
  { hashEnd }: HashRange,
  written: Written,
): AsyncGenerator<ChangeStep, void> {
  const { first, last, hashes } = written;
  const range = { hashStart: hashOf({ key: first }), hashEnd };
  const isBeyond = ({ key }: KeyVersion) => last !== undefined && compareBytes(key, last) > 0;
  const lists = overlapping(parts, range).map(({ files }) => files);
  const sources = [
    readFrom(folder, lists, range, first, undefined, hashes),
    ...runs.map(({ files }) =>
      readFrom(folder, [files], range, first, RUNS_BYTES / runs.length, hashes),
    ),
  ];
  let key = first;
  let older: KeyVersion | undefined;
  let newer: KeyVersion | undefined;
  let changes: Change[] = [];
  for await (const batch of mergeSorted(sources, () => STEP)) {
    for (const record of batch) {
      if (isBeyond(record)) break;
      if (!equalBytes(record.key, key)) {
        changes.push(...changeBetween(older, newer));
        [key, older, newer] = [record.key, undefined, undefined];
      }
      if (record.stamp > stamp || (record.stamp > 0 && record.stamp <= after)) continue;
      if (record.stamp <= before) older = record;
      else newer = record;
    }
    if (batch.some(isBeyond)) break;
    yield { changes, next: key };
    changes = [];
  }
  yield { changes: [...changes, ...changeBetween(older, newer)], next: afterKey(last ?? key) };
}

/** An item that came and went has no change, and neither has one that is as it was. */
function changeBetween(older: KeyVersion | undefined, newer: KeyVersion | undefined): Change[] {
  if (!newer) return [];
  const [oldImage, newImage] = [older, newer].map((one) => (one?.item.length ? one : undefined));
  const stored = ({ item, size }: KeyVersion) => ({ json: item, size });
  const isSame =
    oldImage && newImage ? isSameItem(stored(oldImage), stored(newImage)) : oldImage === newImage;
  return isSame ? [] : [{ key: newer.key, stamp: newer.stamp, oldImage, newImage }];
}

/**
 * Like `readRun`, from a key on. With `hashes`, it leaves out the files and most of the records that have none of them. The first record of
 * each batch stays, so that a merge shows its progress through files in which nothing is found.
 */
async function* readFrom(
  folder: DataFolder,
  lists: readonly FileList[],
  range: HashRange,
  first: Uint8Array,
  shareBytes: number | undefined,
  hashes?: readonly number[],
): AsyncGenerator<readonly KeyVersion[], void> {
  const hasAny = (low: number, high: number) =>
    !hashes || (hashes[firstNotBelow(hashes, (one) => one < low)] ?? high + 1) <= high;
  const numberOf = (hash: string) => Number.parseInt(hash.slice(0, 8), 16);
  const rest = { ...range, hashStart: hashOf({ key: first }) };
  for (const list of lists) {
    const files = (await filesFrom(folder, await filesOf(folder, list), first)).filter((file) =>
      hasAny(numberOf(file.firstHash), numberOf(file.lastHash)),
    );
    for await (const records of readRun(folder, [files], rest, shareBytes)) {
      const kept = records
        .slice(firstNotBelow(records, ({ key }) => compareBytes(key, first) < 0))
        .filter(({ key }, i) => i === 0 || hasAny(readU32(key, 0), readU32(key, 0)));
      if (kept.length > 0) yield kept;
    }
  }
}

/** Leaves out files that end before a key. A list has only hashes, so the files of a large partition are searched by reading some. */
async function filesFrom(
  folder: DataFolder,
  files: readonly DataFile[],
  key: Uint8Array,
): Promise<readonly DataFile[]> {
  const hash = hashOf({ key });
  let low = firstNotBelow(files, ({ lastHash }) => lastHash < hash);
  let high = firstNotBelow(files, ({ lastHash }) => lastHash <= hash);
  while (high - low > 1) {
    const middle = (low + high) >> 1;
    const last = (await readDataFile(folder, files[middle] as DataFile)).at(-1) as KeyVersion;
    if (compareBytes(last.key, key) < 0) low = middle + 1;
    else high = middle;
  }
  return files.slice(low);
}
