import { invariant } from '../../../base/invariant/index.ts';
import type { BucketObject, Pace } from '../../../base/ports/index.ts';
import type { Caller } from '../../../base/workers/index.ts';
import type { TransferCounts } from '../../../state/controller/index.ts';
import {
  encodeKeyValue,
  formForReceiver,
  type Item,
  makeItemKey,
  storageKey,
  storedFormOf,
} from '../../../state/item/index.ts';
import type {
  FileRow,
  FolderCalls,
  InputFormat,
  ItemFormats,
  KeyVersion,
} from '../../backups/index.ts';
import { RemoteFolder, runItemOf, withoutTable } from '../../backups/index.ts';
import { type PaceCalls, paceOf, type RoutineTools } from '../routine-kit.ts';
import { type BadRow, formatBadRow, LISTED_MAX } from './bad-rows.ts';
import { dueRuns, type ImportRun, mergedRun, type RunFiles, sortedRun } from './import-runs.ts';

/** How far a reader has come. It is a part of the document of a checkpoint. */
export interface ReaderState {
  /** The number of objects that are done, and of the rows of the next one. */
  readonly object: number;
  readonly rows: number;
  readonly runs: readonly ImportRun[];
}

/** What a reader has done since its last checkpoint. */
export interface ReaderStep {
  readonly state: ReaderState;
  readonly counts: TransferCounts;
  /** The size of the objects, as far as they are read. */
  readonly bytesRead: number;
  readonly badRows: readonly BadRow[];
  /** The runs that have been merged into another one. */
  readonly replaced: readonly ImportRun[];
}

/** The objects of a reader, and the form of its runs. */
export interface ReaderPlan {
  readonly objects: readonly BucketObject[];
  /** The timestamp of a row is its number among the rows of these objects plus this. */
  readonly stampBase: number;
  readonly isCompact: boolean;
  readonly files: RunFiles;
  /** The number of runs that may be left at the end. */
  readonly runsMax: number;
}

export interface ImportInput extends ReaderPlan {
  readonly path: string;
  readonly format: InputFormat;
  readonly backupFileBytes: number;
  /** Those of the last checkpoint. */
  readonly counts: TransferCounts;
}

export interface ImportCalls extends FolderCalls, PaceCalls {
  /** The next piece of the object with this number. Undefined at its end. */
  read(object: number): Promise<Uint8Array | undefined>;
  /** Resolves when every later reader will continue from this step. */
  save(step: ReaderStep): Promise<void>;
}

export const NOTHING_READ: ReaderState = { object: 0, rows: 0, runs: [] };

/** The size of the rows that are buffered between two checkpoints, as a multiple of the file size of the backup store. */
const FILES_IN_A_RUN = 8;
/**
 * The memory overhead of a row, which is added to its size. An object counts as a fixed share of a run, so that an import of small objects
 * reaches checkpoints too.
 */
const ROW_BYTES = 200;
const OBJECT_SHARE = 1 / 256;
/** The parsers get their input in pieces of this size, which bounds the rows of a batch. */
export const PIECE_BYTES = 64 * 1024;

/** The fixed cost of reading an object, in bytes. */
export function objectCostOf({ backupFileBytes }: Pick<ImportInput, 'backupFileBytes'>): number {
  return OBJECT_SHARE * FILES_IN_A_RUN * backupFileBytes;
}

export function sizeOfObjects(objects: readonly BucketObject[]): number {
  return objects.reduce((sum, { bytes }) => sum + bytes, 0);
}

export function importRoutine(input: ImportInput, job: Caller<ImportCalls>, tools: RoutineTools) {
  return new ImportReader(input, job, tools);
}

/**
 * Reads objects of an import, and sorts their items into runs in the backup store, from which the table is loaded like a
 * restored one (P11). The timestamps of the items rise with their rows, so that the last one with a key wins. The positions of the
 * checkpoints follow from the rows alone.
 */
class ImportReader {
  readonly #reading: ImportInput;
  readonly #job: Caller<ImportCalls>;
  readonly #folder: RemoteFolder;
  readonly #formats: ItemFormats;
  readonly #pace: Pace;
  readonly #runBytes: number;
  readonly #counts: { items: number; bytes: number; errors: number };
  #bytesRead = 0;
  /** The items and bad rows since the last checkpoint, and their weight. */
  #records: KeyVersion[] = [];
  #badRows: BadRow[] = [];
  #weight = 0;

  constructor(input: ImportInput, job: Caller<ImportCalls>, { codec, formats }: RoutineTools) {
    this.#reading = input;
    this.#job = job;
    this.#folder = new RemoteFolder(job, input.path, codec);
    this.#formats = formats;
    this.#pace = paceOf(job);
    this.#runBytes = FILES_IN_A_RUN * input.backupFileBytes;
    this.#counts = { ...input.counts };
  }

  /** Continues from the last checkpoint. Resolves with the runs of all objects, once these are in a checkpoint. */
  async run(from: ReaderState): Promise<readonly ImportRun[]> {
    const { objects, runsMax } = this.#reading;
    const { object: first, rows: skipped } = from;
    this.#bytesRead = sizeOfObjects(objects.slice(0, first));
    let state = await this.#merged(from);
    for (const [i, object] of objects.entries()) {
      if (i < first) continue;
      const after = this.#bytesRead + object.bytes;
      let rows = 0;
      for await (const batch of this.#rowsOf(i)) {
        await this.#pace(ROW_BYTES * batch.length);
        for (const row of batch) {
          // The fault that ends a file is never skipped, even if fewer rows have come before it this time.
          const isFault = row.line === undefined;
          if (!isFault && ++rows <= skipped && i === first) continue;
          this.#take(object.key, row);
          if (!isFault && this.#weight >= this.#runBytes)
            state = await this.#flushed({ ...state, object: i, rows });
        }
      }
      this.#bytesRead = after;
      this.#weight += objectCostOf(this.#reading);
      if (this.#weight >= this.#runBytes || i === objects.length - 1)
        state = await this.#flushed({ ...state, object: i + 1, rows: 0 });
    }
    return (await this.#merged(state, runsMax)).runs;
  }

  async *#rowsOf(object: number): AsyncIterable<readonly FileRow[]> {
    let decompressed = 0;
    yield* this.#formats.rows(this.#piecesOf(object), this.#reading.format, (bytes) => {
      decompressed += bytes;
      return this.#pace(bytes);
    });
    // They count only at the end, since an object is read from its beginning again after a checkpoint.
    this.#counts.bytes += decompressed;
  }

  async *#piecesOf(object: number): AsyncIterable<Uint8Array> {
    for (let left = this.#reading.objects[object]?.bytes ?? 0; left > 0; ) {
      const bytes = await this.#job.call('read', object);
      invariant(bytes !== undefined, 'an object is shorter than its listing says');
      left -= bytes.length;
      for (let at = 0; at < bytes.length; at += PIECE_BYTES) {
        const piece = bytes.subarray(at, at + PIECE_BYTES);
        this.#bytesRead += piece.length;
        yield piece;
      }
    }
  }

  #take(object: string, { line, item, problem }: FileRow): void {
    const { stampBase, isCompact } = this.#reading;
    const stamp = stampBase + ++this.#counts.items;
    this.#weight += ROW_BYTES;
    if (item) {
      const stored = formForReceiver(storedFormOf(item), isCompact);
      const record = { key: this.#keyOf(item), stamp, size: stored.size, item: runItemOf(stored) };
      this.#records.push(record);
      this.#weight += record.key.length + record.item.length;
    } else if (++this.#counts.errors <= LISTED_MAX) {
      const reason =
        line === undefined ? `the rest of the object is not read: ${problem}` : problem;
      const row = { object, line, reason };
      this.#badRows.push(row);
      this.#weight += formatBadRow(row).length;
    }
  }

  #keyOf(item: Item): Uint8Array {
    const [partition, sort] = this.#reading.format.keys.flatMap(({ name, isOfIndex }) => {
      const value = isOfIndex ? undefined : item.get(name);
      return value ? [encodeKeyValue(value)] : [];
    });
    invariant(partition !== undefined, 'an imported item has no key');
    return withoutTable(storageKey(0, makeItemKey(partition, sort)));
  }

  async #flushed(state: ReaderState): Promise<ReaderState> {
    const { files } = this.#reading;
    const made =
      this.#records.length > 0
        ? [await sortedRun(this.#folder, this.#records, files, this.#pace)]
        : [];
    [this.#records, this.#weight] = [[], 0];
    return this.#merged(await this.#save({ ...state, runs: [...state.runs, ...made] }));
  }

  async #merged(state: ReaderState, leftMax?: number): Promise<ReaderState> {
    const due = dueRuns(state.runs, leftMax);
    if (due.length === 0) return state;
    const made = await mergedRun(this.#folder, due, this.#reading.files, this.#pace);
    const runs = [...state.runs.slice(0, -due.length), made];
    return this.#merged(await this.#save({ ...state, runs }, due), leftMax);
  }

  async #save(state: ReaderState, replaced: readonly ImportRun[] = []): Promise<ReaderState> {
    await this.#job.call('save', {
      state,
      counts: { ...this.#counts },
      bytesRead: this.#bytesRead,
      badRows: this.#badRows.splice(0),
      replaced,
    });
    return state;
  }
}
