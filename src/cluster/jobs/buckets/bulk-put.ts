import { mix128, state128, toHex, utf8, utf8Text } from '../../../base/bytes/index.ts';
import type { BucketObject } from '../../../base/ports/index.ts';
import type { FileRef, Table } from '../../../state/controller/index.ts';
import {
  attributeMapText,
  sizeOfItem,
  storageKey,
  type WriteOutcome,
} from '../../../state/item/index.ts';
import type { BulkPlan, FileRow, PlannedRow, RowRules } from '../../backups/index.ts';
import { TransferError } from '../../backups/index.ts';
import { type Database, type Failure, tokenOf } from '../../router/index.ts';
import { type Output, openOutput, putOutput } from './export-writer.ts';
import { PIECE_BYTES, sizeOfObjects } from './import-routine.ts';
import type { TransferTask } from './transfer-task.ts';

/** The document of a checkpoint. */
interface BulkState {
  readonly objects: FileRef;
  /** The number of rows of each object that is done, and of the rows of the next one that are. */
  readonly read: readonly number[];
  readonly rows: number;
  /** The objects whose rest could not be read. */
  readonly cut: readonly number[];
  /** The number of the next files of the report. */
  readonly part: number;
}

type Report = BulkPlan['reports'][number];
/** `index` counts the rows of an object from 0. The fault that ends an object has none. */
type Place = { readonly object: number; readonly index?: number };
type Write = Place & Extract<PlannedRow, { key: unknown }> & { readonly row: FileRow };

/** A row weighs its size, and this share of what lies between two checkpoints. */
const ROW_SHARE = 1 / 4096;
const OBJECT_SHARE = 1 / 64;
/** The writes that are in flight together. The old items of their failed conditions take up to 25 MB. */
const ROUND_ROWS = 64;
const RETRY_MS = 200;
const FAILED = 'The conditional request failed';

/**
 * Writes the rows of some objects to a table, as a client would with PutItem. The positions of the checkpoints follow from the rows, and so
 * do their retry tokens: a successor that repeats some rows within the window of retries gets their first outcomes, and writes the same
 * report. A cancellation is noticed only at a checkpoint, so that the manifest also has the rows that a predecessor has written.
 */
export class BulkPut {
  readonly #task: TransferTask;
  readonly #plan: BulkPlan;
  readonly #database: Database;
  readonly #rules: RowRules;
  readonly #counts: { items: number; bytes: number; errors: number };
  readonly #usage: Record<string, number>;
  /** The writes of the next round by their keys, which differ, so that the last row with a key wins. */
  readonly #round = new Map<string, Write>();
  /** The lines of the reports since the last checkpoint, and the work since then. */
  readonly #lines = new Map<Report, string[]>();
  #weight = 0;
  #objects: readonly BucketObject[] = [];
  /** When the units so far are paid for, in monotonic milliseconds. */
  #paidAt = 0;

  constructor(task: TransferTask, plan: BulkPlan, database: Database) {
    this.#task = task;
    this.#plan = plan;
    this.#database = database;
    this.#rules = task.context.backups.rowRules;
    this.#counts = { ...task.job.counts };
    this.#usage = { ...task.job.bulk?.usage };
  }

  async run(): Promise<void> {
    const task = this.#task;
    const output = await openOutput(task, this.#plan.output, 'mark');
    const last = await task.lastCheckpoint<BulkState>();
    let state = last ?? (await this.#begin());
    this.#objects = await task.folder.getDocument<BucketObject[]>(state.objects);
    try {
      if (last || !task.isCancelling) {
        for await (const reached of this.#steps(state)) {
          await this.#save(output, reached);
          state = reached;
          if (task.isCancelling) break;
        }
      }
    } catch (error) {
      // A predecessor may have come further than this attempt.
      if (error instanceof TransferError) await this.#writeManifest(output, state, 'NOT_AVAILABLE');
      throw error;
    }
    await this.#writeManifest(output, state);
    const [cut] = state.cut;
    if (cut !== undefined && !task.isCancelling)
      throw new TransferError(
        'ValidationException',
        `Not all of ${JSON.stringify(this.#objects[cut]?.key)} could be read. The manifest names all such objects.`,
      );
    const isDone = state.read.length === this.#objects.length;
    await task.end(isDone ? 'COMPLETED' : 'CANCELLED');
  }

  async #begin(): Promise<BulkState> {
    const task = this.#task;
    this.#objects = await task.listObjects(this.#plan);
    const objects = await task.folder.putDocument('objects', this.#objects);
    const state = { objects, read: [], rows: 0, cut: [], part: 0 };
    await this.#checkpoint(state);
    return state;
  }

  /** Writes the rows, and gives the state whenever a checkpoint is due. */
  async *#steps(from: BulkState): AsyncGenerator<BulkState> {
    const { backups, thresholds } = this.#task.context;
    const weightMax = 2 * thresholds.backupFileBytes;
    const bucket = this.#task.bucket(this.#plan);
    const [read, cut] = [[...from.read], [...from.cut]];
    let { part } = from;
    let table = await this.#table();
    const reached = async (rows: number): Promise<BulkState> => {
      await this.#flush(table);
      table = await this.#table();
      return { ...from, read: [...read], rows, cut: [...cut], part: ++part };
    };
    let before = sizeOfObjects(this.#objects.slice(0, read.length));
    for (const [object, source] of this.#objects.entries()) {
      if (object < from.read.length) continue;
      const skipped = object === from.read.length ? from.rows : 0;
      const pieces = this.#counted(bucket.bytesOf(source), before);
      let index = 0;
      for await (const rows of backups.formats.rows(pieces, this.#plan, (bytes) =>
        this.#task.pace(bytes),
      )) {
        await this.#task.pace(0);
        for (const row of rows) {
          if (!row.item && row.line === undefined) {
            cut.push(object);
            this.#report('errors', { object }, row.problem);
          } else if (index++ >= skipped) {
            await this.#take(table, { object, index: index - 1 }, row);
            this.#weight += ROW_SHARE * weightMax + (row.item ? sizeOfItem(row.item) : 0);
            if (this.#weight >= weightMax) yield await reached(index);
          }
        }
      }
      read.push(index);
      before += source.bytes;
      this.#counts.bytes = before;
      this.#weight += OBJECT_SHARE * weightMax;
      if (this.#weight >= weightMax || read.length === this.#objects.length) yield await reached(0);
    }
  }

  async *#counted(pieces: AsyncIterable<Uint8Array>, before: number): AsyncIterable<Uint8Array> {
    let bytes = before;
    for await (const piece of pieces) {
      for (let at = 0; at < piece.length; at += PIECE_BYTES) {
        const slice = piece.subarray(at, at + PIECE_BYTES);
        yield slice;
        bytes += slice.length;
        this.#counts.bytes = Math.max(this.#counts.bytes, bytes);
      }
    }
  }

  async #take(table: Table, place: Place, row: FileRow): Promise<void> {
    this.#counts.items++;
    const planned = row.item ? this.#rules.plan(table, row.item, row.condition) : row;
    if (planned.problem !== undefined) return this.#report('errors', place, planned.problem, row);
    const key = toHex(storageKey(0, planned.key));
    if (this.#round.has(key) || this.#round.size === ROUND_ROWS) await this.#flush(table);
    this.#round.set(key, { ...place, ...planned, row });
    // A condition may have large values.
    this.#weight += row.condition ? JSON.stringify(row.condition).length : 0;
  }

  async #flush(table: Table): Promise<void> {
    const { clock, runner } = this.#task.context;
    const writes = [...this.#round.values()];
    this.#round.clear();
    const beganAt = Math.max(this.#paidAt, clock.monotonic());
    let units = 0;
    for (const { write, outcome } of await this.#outcomesOf(table, writes)) {
      if (outcome.kind === 'invalid') {
        this.#report('errors', write, outcome.message, write.row);
        continue;
      }
      const cost = this.#rules.costOf(table, outcome);
      units += cost.units;
      for (const [name, bytes] of cost.bytes) this.#usage[name] = (this.#usage[name] ?? 0) + bytes;
      if (outcome.kind === 'condition-failed')
        this.#report('condition-check-failures', write, FAILED, write.row, outcome.item);
    }
    if (this.#plan.unitsPerSecond === undefined) return;
    this.#paidAt = beganAt + (1000 * units) / this.#plan.unitsPerSecond;
    await runner.pause(Math.max(0, this.#paidAt - clock.monotonic()));
  }

  /** Repeats each write until it has an outcome. The outcomes are in the order of the writes. */
  async #outcomesOf(table: Table, writes: readonly Write[]) {
    const outcomes = new Map<Write, WriteOutcome>();
    for (let open = writes; open.length > 0; ) {
      await this.#task.pace(0);
      await Promise.all(
        open.map(async (write) => {
          const state = state128();
          mix128(state, utf8(`${this.#task.job.id} ${write.object} ${write.index}`));
          const attempt = { token: tokenOf(state), isFirst: false };
          const outcome = await this.#database.write(table, write.key, write.operation, attempt);
          if (outcome.kind === 'too-large') outcomes.set(write, { ...outcome, kind: 'invalid' });
          else if (isOutcome(outcome)) outcomes.set(write, outcome);
        }),
      );
      open = open.filter((write) => !outcomes.has(write));
      if (open.length > 0)
        await this.#task.context.runner.pause(RETRY_MS).then(() => this.#table(table.id));
    }
    return writes.flatMap((write) => {
      const outcome = outcomes.get(write);
      return outcome ? { write, outcome } : [];
    });
  }

  /** The table as it is now. `doubted` is its id if this node's map may be out of date. */
  async #table(doubted?: number): Promise<Table> {
    const { job, context } = this.#task;
    for (; ; await context.runner.pause(RETRY_MS)) {
      const found = await this.#database.findTable(job.tableName, doubted);
      if ('spec' in found && found.uuid === job.uuid) return found;
      if ('spec' in found || found.kind === 'no-table')
        throw new TransferError(
          'DynamoDBResourceNotFoundException',
          `The table ${job.tableName} was deleted`,
        );
      await this.#task.pace(0);
    }
  }

  #report(report: Report, place: Place, message: string, row?: FileRow, old?: Uint8Array): void {
    if (report === 'errors') this.#counts.errors++;
    if (report === 'errors' && place.index === undefined) this.#counts.items++;
    if (!this.#plan.reports.includes(report)) return;
    const itemLocation = { inputSourceArn: this.#arnOf(place.object), itemIndex: place.index };
    const members = [
      JSON.stringify({ itemLocation, errorMessages: [message] }).slice(1, -1),
      ...(row?.item ? [`"newImage":${attributeMapText(row.item)}`] : []),
      ...(old ? [`"oldImage":${utf8Text(old)}`] : []),
    ];
    const line = `{${members.join(',')}}\n`;
    this.#lines.getOrInsert(report, []).push(line);
    this.#weight += line.length;
  }

  async #save(output: Output, state: BulkState): Promise<void> {
    const task = this.#task;
    const name = `output-${String(state.part - 1).padStart(5, '0')}.json.gz`;
    for (const [report, lines] of this.#lines) {
      const key = `${this.#plan.output.prefix}${task.job.id}-0/output/${report}/${name}`;
      await putOutput(task, output, key, await task.context.backups.formats.compressed(lines));
    }
    this.#lines.clear();
    this.#weight = 0;
    await this.#checkpoint(state);
  }

  #checkpoint(state: BulkState): Promise<void> {
    const totalBytes = sizeOfObjects(this.#objects);
    return this.#task.checkpoint(state, {
      counts: { ...this.#counts },
      done: this.#counts.bytes / Math.max(1, totalBytes),
      bulk: { totalBytes, usage: { ...this.#usage } },
    });
  }

  /** `unknown` is the status of the objects after the checkpoint, if some of their rows may be written. */
  #writeManifest(output: Output, state: BulkState, unknown?: 'NOT_AVAILABLE'): Promise<void> {
    const cut = new Set(state.cut);
    const lines = this.#objects.map(({ version }, i) => {
      const isRead = i < state.read.length;
      const rows = state.read[i] ?? (i === state.read.length && !unknown ? state.rows : 0);
      const ofRead = cut.has(i) ? 'PARTIALLY_PROCESSED' : 'FULLY_PROCESSED';
      const ofOpen = unknown ?? (rows > 0 ? 'PARTIALLY_PROCESSED' : 'NOT_PROCESSED');
      return `${JSON.stringify({
        inputSourceArn: this.#arnOf(i),
        fileProcessingStatus: isRead ? ofRead : ofOpen,
        processedRanges: rows > 0 ? [[0, rows - 1]] : [],
        etag: version.replaceAll('"', ''),
      })}\n`;
    });
    return putOutput(
      this.#task,
      output,
      `${output.folder}manifest-files.json`,
      utf8(lines.join('')),
    );
  }

  #arnOf(object: number): string {
    return `arn:aws:s3:::${this.#plan.bucket}/${this.#objects[object]?.key}`;
  }
}

function isOutcome(outcome: WriteOutcome | Failure): outcome is WriteOutcome {
  return ['written', 'condition-failed', 'invalid'].includes(outcome.kind);
}
