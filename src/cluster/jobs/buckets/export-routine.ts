import { ITEM_COST_BYTES } from '../../../base/budgets/index.ts';
import { compareBytes } from '../../../base/bytes/index.ts';
import type { Caller } from '../../../base/workers/index.ts';
import type { HashRange } from '../../../state/item/index.ts';
import type {
  ChangeFiles,
  ExportedFile,
  ExportFilter,
  ExportRow,
  ExportView,
  FolderCalls,
  OutputFormat,
  SourceList,
} from '../../backups/index.ts';
import { changesOf, ExportRows, hashOf, itemsOf, RemoteFolder } from '../../backups/index.ts';
import { type PaceCalls, paceOf, type RoutineTools } from '../routine-kit.ts';

interface ExportInput {
  /** It has a view if the export is incremental. */
  readonly source: SourceList | SourceList<ChangeFiles & { readonly view: ExportView }>;
  readonly range: HashRange;
  /** The key from which the files begin. It may be empty. */
  readonly first: Uint8Array;
  readonly filter: ExportFilter | undefined;
  readonly format: OutputFormat;
  /** The size of a file before compression. */
  readonly fileBytes: number;
}

export interface DataFile extends Omit<ExportedFile, 'dataFileS3Key'> {
  readonly content: Uint8Array;
  /** The size of its items by DynamoDB's rules. */
  readonly size: number;
  /** The key of the first item of the next file. Undefined: this is the last one. */
  readonly next: Uint8Array | undefined;
}

type Job = Caller<FolderCalls & PaceCalls>;

/** An incremental export looks for the old images of this many partition keys at a time. */
const HASHES_MAX = 100_000;
const BATCH_COST_BYTES = 64 * 1024;

/** Makes the data files of an export for a range of hashes. */
export function exportRoutine(input: ExportInput, job: Job, tools: RoutineTools) {
  const { source, format, fileBytes } = input;
  const rows = rowsOf(input, job, tools);
  let next: IteratorResult<ExportRow, void> | undefined;
  return {
    /** After the last file, the files are empty. */
    async nextFile(): Promise<DataFile> {
      let [itemCount, size, length] = [0, 0, 0];
      const items = async function* () {
        for (
          next ??= await rows.next();
          !next.done && length < fileBytes;
          next = await rows.next()
        ) {
          itemCount++;
          size += next.value.size;
          length += next.value.length;
          yield next.value.item;
        }
      };
      const { bytes, ...sums } = await tools.formats.dataFile(items(), format, 'view' in source);
      return { itemCount, ...sums, content: bytes, size, next: next?.value?.key };
    },
  };
}

async function* rowsOf(
  { source, range: whole, first, filter, format }: ExportInput,
  job: Job,
  { codec }: RoutineTools,
): AsyncGenerator<ExportRow, void> {
  const folder = new RemoteFolder(job, source.path, codec);
  const pace = paceOf(job);
  const rows = new ExportRows(filter);
  const range = rows.within(
    first.length > 0 ? { ...whole, hashStart: hashOf({ key: first }) } : whole,
  );
  if (!range) return;
  if ('view' in source) {
    let paid = 0;
    for await (const { changes } of changesOf({ ...source, folder }, range, first, HASHES_MAX)) {
      // The work is that of searching the files, however few changes they have.
      await pace(ITEM_COST_BYTES + folder.bytesRead - paid);
      paid = folder.bytesRead;
      for (const change of changes) {
        const row = rows.ofChange(change, source.keyNames, source.view);
        if (row) yield row;
      }
    }
    return;
  }
  for await (const records of itemsOf({ ...source, folder }, range)) {
    // A batch may be what is left of many old versions.
    const bytes = records.reduce((sum, { item }) => sum + ITEM_COST_BYTES + item.length, 0);
    await pace(Math.max(bytes, BATCH_COST_BYTES));
    for (const record of records) {
      const row = compareBytes(record.key, first) >= 0 && rows.ofItem(record, format);
      if (row) yield row;
    }
  }
}
