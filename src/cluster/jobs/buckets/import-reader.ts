import { utf8 } from '../../../base/bytes/index.ts';
import { invariant } from '../../../base/invariant/index.ts';
import type { BucketObject } from '../../../base/ports/index.ts';
import type { FileRef, RestoreSource } from '../../../state/controller/index.ts';
import {
  encodeKeyValue,
  type Item,
  makeItemKey,
  storageKey,
  storedFormOf,
} from '../../../state/item/index.ts';
import type { FileRow, ImportPlan, KeyVersion, NamedBucket } from '../../backups/index.ts';
import { withoutTable } from '../../backups/index.ts';
import { deleteRuns, dueRuns, type ImportRun, mergedRun, sortedRun } from './import-runs.ts';
import type { TransferTask } from './transfer-task.ts';

interface ImportState {
  /** The list of the objects, which is made once. */
  readonly objects: FileRef;
  /** The number of objects that are done, and of the rows of the next one. */
  readonly object: number;
  readonly rows: number;
  readonly runs: readonly ImportRun[];
}

/** The size of the rows that are buffered between two checkpoints, as a multiple of the file size of the backup store. */
const FILES_IN_A_RUN = 8;
/**
 * The memory overhead of a row, which is added to its size. An object counts as a fixed share of a run, so that an import of small objects
 * reaches checkpoints too.
 */
const ROW_BYTES = 200;
const OBJECT_SHARE = 1 / 256;
/** The maximum number of bad rows that the store lists, and the number of characters that the response spends on them. All are counted. */
const LISTED_MAX = 100_000;
const NAMED_LENGTH_MAX = 1_000;
const MORE = '; …';
const PIECE_BYTES = 64 * 1024;

/**
 * Reads the objects of an import, and sorts their items into runs in the backup store, from which the table is loaded like a
 * restored one (P11). The timestamp of an item is the number of its row, so that the last one with a key wins. The positions of the
 * checkpoints follow from the rows alone, so that a deposed leader writes the same lists of bad rows.
 */
export class ImportReader {
  readonly #task: TransferTask;
  readonly #plan: ImportPlan;
  readonly #bucket: NamedBucket;
  readonly #runBytes: number;
  readonly #counts: { items: number; bytes: number; errors: number };
  #problems: string | undefined;
  #done: number;
  /** The items and bad rows since the last checkpoint, and their weight. */
  #records: KeyVersion[] = [];
  #errors: string[] = [];
  #weight = 0;

  constructor(task: TransferTask, plan: ImportPlan) {
    this.#task = task;
    this.#plan = plan;
    this.#bucket = task.bucket(plan.bucket);
    this.#runBytes = FILES_IN_A_RUN * task.context.thresholds.backupFileBytes;
    this.#counts = { ...task.job.counts };
    this.#problems = task.job.problems;
    this.#done = task.job.done;
  }

  async run(): Promise<void> {
    const { folder } = this.#task;
    let state = await this.#merged(
      (await this.#task.lastCheckpoint<ImportState>()) ?? (await this.#begin()),
    );
    const objects = await folder.getDocument<BucketObject[]>(state.objects);
    const sizeOf = (some: readonly BucketObject[]) =>
      some.reduce((sum, { bytes }) => sum + bytes, 0);
    const total = sizeOf(objects);
    let read = sizeOf(objects.slice(0, state.object));
    const { object: first, rows: skipped } = state;
    for (const [i, object] of objects.entries()) {
      if (i < first) continue;
      const after = read + object.bytes;
      let rows = 0;
      const taken = (bytes: number) => {
        read += bytes;
        this.#done = read / total;
      };
      for await (const row of this.#rowsOf(object, taken)) {
        if (this.#task.isDue(ROW_BYTES)) await this.#task.pause();
        // The fault that ends a file is never skipped, even if fewer rows have come before it this time.
        const isFault = row.line === undefined;
        if (!isFault && ++rows <= skipped && i === first) continue;
        this.#take(object.key, row);
        if (!isFault && this.#weight >= this.#runBytes)
          state = await this.#flushed({ ...state, object: i, rows });
      }
      taken(after - read);
      this.#weight += OBJECT_SHARE * this.#runBytes;
      if (this.#weight >= this.#runBytes || i === objects.length - 1)
        state = await this.#flushed({ ...state, object: i + 1, rows: 0 });
    }
    state = await this.#merged(state, true);
    await this.#save(state, {
      folder: folder.path,
      runs: await folder.putDocument('runs', state.runs),
    });
  }

  async #begin(): Promise<ImportState> {
    // As in DynamoDB, a prefix without objects gives an empty table.
    const found = await this.#bucket.objects(this.#plan.prefix);
    if (found.length === 0) await this.#bucket.checkExists();
    // Empty objects represent folders, and are not valid gzip.
    const objects = await this.#task.folder.putDocument(
      'objects',
      found.filter(({ bytes }) => bytes > 0),
    );
    return this.#save({ objects, object: 0, rows: 0, runs: [] });
  }

  async *#rowsOf(object: BucketObject, taken: (bytes: number) => void): AsyncIterable<FileRow> {
    const [task, bucket] = [this.#task, this.#bucket];
    // Compressed bytes may cause work without any output.
    const pieces = async function* () {
      for await (const bytes of bucket.bytesOf(object)) {
        for (let at = 0; at < bytes.length; at += PIECE_BYTES) {
          const piece = bytes.subarray(at, at + PIECE_BYTES);
          await task.pace(0);
          taken(piece.length);
          yield piece;
        }
      }
    };
    let decompressed = 0;
    yield* task.formats.rows(pieces(), this.#plan, (bytes) => {
      decompressed += bytes;
      return task.pace(bytes);
    });
    // They count only at the end, since an object is read from its beginning again after a checkpoint.
    this.#counts.bytes += decompressed;
  }

  #take(object: string, { line, item, problem }: FileRow): void {
    const stamp = ++this.#counts.items;
    this.#weight += ROW_BYTES;
    if (item) {
      const { json, size } = storedFormOf(item);
      const record = { key: this.#keyOf(item), stamp, json, size };
      this.#records.push(record);
      this.#weight += record.key.length + record.json.length;
      return;
    }
    const reason = line === undefined ? `the rest of the object is not read: ${problem}` : problem;
    if (++this.#counts.errors <= LISTED_MAX) {
      const entry = `${JSON.stringify({ object, line, reason })}\n`;
      this.#errors.push(entry);
      this.#weight += entry.length;
    }
    if (this.#problems?.endsWith(MORE)) return;
    const named = `${JSON.stringify(object)}${line === undefined ? '' : `, line ${line}`}: ${reason}`;
    const all = this.#problems === undefined ? named : `${this.#problems}; ${named}`;
    this.#problems = all.length <= NAMED_LENGTH_MAX ? all : (this.#problems ?? named) + MORE;
  }

  #keyOf(item: Item): Uint8Array {
    const [partition, sort] = this.#plan.keys.flatMap(({ name, isOfIndex }) => {
      const value = isOfIndex ? undefined : item.get(name);
      return value ? [encodeKeyValue(value)] : [];
    });
    invariant(partition !== undefined, 'an imported item has no key');
    return withoutTable(storageKey(0, makeItemKey(partition, sort)));
  }

  async #flushed(state: ImportState): Promise<ImportState> {
    const task = this.#task;
    if (this.#errors.length > 0) {
      const name = `${String(task.job.counts.errors + 1).padStart(6, '0')}.jsonl`;
      await task.folders.errorsOf(task.job.id).putNamed(name, utf8(this.#errors.join('')));
    }
    const made = this.#records.length > 0 ? [await sortedRun(task, this.#records)] : [];
    [this.#records, this.#errors, this.#weight] = [[], [], 0];
    return this.#merged(await this.#save({ ...state, runs: [...state.runs, ...made] }));
  }

  async #merged(state: ImportState, isLast = false): Promise<ImportState> {
    const due = dueRuns(state.runs, isLast);
    if (due.length === 0) return state;
    const runs = [...state.runs.slice(0, -due.length), await mergedRun(this.#task, due)];
    const next = await this.#save({ ...state, runs });
    await deleteRuns(this.#task, due);
    return this.#merged(next, isLast);
  }

  async #save(state: ImportState, source?: RestoreSource): Promise<ImportState> {
    const progress = { counts: { ...this.#counts }, done: this.#done, problems: this.#problems };
    await this.#task.checkpoint(state, progress, { source });
    return state;
  }
}
