import { ITEM_COST_BYTES } from '../../base/budgets/index.ts';
import { compareBytes, utf8 } from '../../base/bytes/index.ts';
import { type FileCodec, StoreError, wait } from '../../base/ports/index.ts';
import { type Caller, WorkerLostError } from '../../base/workers/index.ts';
import { ALL_HASHES, attributeMapText, changeText } from '../../state/item/index.ts';
import type { Backups } from './backups.ts';
import { type ExportFilter, ExportRows } from './buckets/export-rows.ts';
import { BEFORE_ALL, type Change, type ChangeFiles, changesOf } from './changes.ts';
import { callsOf, type FolderCalls, RemoteFolder } from './folder.ts';
import { bytesOfSource, listIn, type SourceList } from './merge.ts';

// The records of a full or an incremental export as pages for a client. A worker merges the files.

/** Each page reads a file of every run anew, so pages are larger than those of a Scan. One that has taken this long ends early. */
const PAGE = { bytes: 4 * 1024 * 1024, ms: 15_000 };
/** The routine reports to its node once for this much work, and counts the second figure for a step that finds nothing. */
const SLICE_BYTES = 256 * 1024;
const STEP_BYTES = 32 * ITEM_COST_BYTES;

export interface ChangePageRequest {
  /** The key at which the page begins. It may be empty. */
  readonly first: Uint8Array;
  /** The page ends soon after it has this many records. */
  readonly limit: number;
  readonly filter: ExportFilter | undefined;
  /** Whether an image that fails the filter counts as absent, so that an item which stops matching is reported as deleted. */
  readonly filtersEachImage: boolean;
}

export interface ChangePage {
  /** Each is the JSON of a line of the export. */
  readonly records: readonly Uint8Array[];
  /** Undefined for the last page. */
  readonly next: Uint8Array | undefined;
}

interface PageCalls extends FolderCalls {
  /** Reports the size of some work. Resolves with whether the page has used up its time. */
  progressed(bytes: number): Promise<boolean>;
}

/** Rejects with `StoreError` if the worker dies, and with `TransferError` if the filter takes too much work. */
export async function changePage(
  backups: Backups,
  files: ChangeFiles,
  request: ChangePageRequest,
): Promise<ChangePage> {
  const { clock } = backups.client;
  const endAt = clock.monotonic() + PAGE.ms;
  const progressed = async (bytes: number): Promise<boolean> => {
    session.progressed(bytes);
    // The routine may run on the event loop.
    await wait(clock, 0);
    return clock.monotonic() >= endAt;
  };
  const session = backups.workers.open(
    changePageRoutine,
    { ...request, source: listIn(files, ALL_HASHES) },
    { ...callsOf(files.folder), progressed },
    bytesOfSource(files),
  );
  try {
    return await session.call('run').finally(session.close);
  } catch (error) {
    if (!(error instanceof WorkerLostError)) throw error;
    if (error.hasStarved) return changePage(backups, files, request);
    throw new StoreError(error.message);
  }
}

export function changePageRoutine(
  {
    source,
    first,
    limit,
    filter,
    filtersEachImage,
  }: ChangePageRequest & { readonly source: SourceList<ChangeFiles> },
  node: Caller<PageCalls>,
  { codec }: { readonly codec: FileCodec },
) {
  const folder = new RemoteFolder(node, source.path, codec);
  const rows = new ExportRows(filter);
  const lineOf = (whole: Change): string | undefined => {
    if (source.before === BEFORE_ALL) {
      const item = whole.newImage && rows.ofItem(whole.newImage, 'dynamodb-json')?.item;
      return item && `{"Item":${typeof item === 'string' ? item : attributeMapText(item)}}`;
    }
    const change = filtersEachImage ? rows.narrowed(whole) : whole;
    const row = change && rows.ofChange(change, source.keyNames, 'NEW_AND_OLD_IMAGES');
    return row && changeText(row.item);
  };
  return {
    async run(): Promise<ChangePage> {
      const range = rows.within(ALL_HASHES) ?? ALL_HASHES;
      const records: Uint8Array[] = [];
      let [bytes, steps, reported, isLate] = [0, 0, 0, false];
      for await (const { changes, next } of changesOf({ ...source, folder }, range, first, limit)) {
        for (const change of changes) {
          const line = lineOf(change);
          if (line === undefined) continue;
          const record = utf8(line);
          records.push(record);
          bytes += record.length;
        }
        const work = folder.bytesRead + bytes + STEP_BYTES * ++steps;
        if (work - reported >= SLICE_BYTES) {
          isLate = await node.call('progressed', work - reported);
          reported = work;
        }
        const isFull = bytes >= PAGE.bytes || records.length >= limit;
        if ((isLate || isFull) && compareBytes(next, first) > 0) return { records, next };
      }
      return { records, next: undefined };
    },
  };
}
