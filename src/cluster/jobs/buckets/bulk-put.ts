import { toHex, utf8, utf8Text } from '../../../base/bytes/index.ts';
import type { BucketObject } from '../../../base/ports/index.ts';
import { ROW_GRANT_MS } from '../../../base/timing/index.ts';
import type { FileRef, Table } from '../../../state/controller/index.ts';
import { attributeMapText, sizeOfItem, storageKey } from '../../../state/item/index.ts';
import type { BulkPlan, FileRow } from '../../backups/index.ts';
import { TransferError } from '../../backups/index.ts';
import type { Database } from '../../router/index.ts';
import { type Output, openOutput, putOutput } from './export-writer.ts';
import { PIECE_BYTES, sizeOfObjects } from './import-routine.ts';
import { type Grant, type NumberedRow, RowSender } from './row-sender.ts';
import type { TransferTask } from './transfer-task.ts';

type Report = BulkPlan['reports'][number];

/** The document of a checkpoint. */
interface BulkState {
  /** Makes each checkpoint differ from the one before, since a document is named by its content. */
  turn: number;
  readonly objects: FileRef;
  /** The number of rows of each object that is done, and of the rows of the next one that are. */
  readonly read: number[];
  rows: number;
  /** The objects whose rest could not be read. */
  readonly cut: number[];
  /** The newest lines of the reports, and the number of their files. The files are written after the checkpoint, so that they never change. */
  lines: Partial<Record<Report, string[]>>;
  part: number;
  /** The later rows that may have been sent. */
  grant?: Grant | undefined;
}

interface Progress {
  readonly state: BulkState;
  readonly counts: { items: number; bytes: number; errors: number };
  readonly usage: Record<string, number>;
}

/** What an attempt knew when an error ended it. The next one on this node continues from there, unless the job has another checkpoint by then. */
export interface BulkMemory {
  kept?: (Progress & { readonly checkpoint: string | undefined }) | undefined;
}

interface Parts {
  readonly output: Output;
  readonly objects: readonly BucketObject[];
  readonly sender: RowSender;
  readonly last: BulkState;
  readonly progress: Progress;
}

/** `index` counts the rows of an object from 0. The fault that ends an object has none. */
type Place = { readonly object: number; readonly index?: number };
type Write = Place & NumberedRow & { readonly row: FileRow };

/** The writes that are in flight together. The old items of their failed conditions take up to 25 MB. */
const ROUND_ROWS = 64;
/** A grant is for twice as many rows as the last one was used for, within these bounds. */
const GRANT_ROWS_MIN = 8;
const GRANT_ROWS_MAX = 4096;
/** A grant is used for this long, which leaves most of its time to a successor. */
const STRETCH_MS = ROW_GRANT_MS / 8;
/** A row weighs its size, and this share of what lies between two checkpoints. */
const ROW_SHARE = 1 / GRANT_ROWS_MAX;
const OBJECT_SHARE = 1 / 64;
const FAILED = 'The conditional request failed';
const UNKNOWN =
  'The operation was interrupted, and this row may or may not have been written. It was not sent again, since the item may have changed meanwhile';

/**
 * One attempt to write the rows of some objects to a table, as a client would with PutItem. Each checkpoint names the rows that may be sent
 * before the next one (row-sender.ts). A cancellation takes effect after those rows, so that the manifest also has what a predecessor has written.
 */
export class BulkPut {
  static async run(
    task: TransferTask,
    plan: BulkPlan,
    database: Database,
    memory: BulkMemory,
  ): Promise<void> {
    const output = await openOutput(task, plan.output, 'mark');
    const last = (await task.lastCheckpoint<BulkState>()) ?? (await begin(task, plan));
    const objects = await task.folder.getDocument<BucketObject[]>(last.objects);
    const { kept } = memory;
    const { checkpoint, counts, bulk } = task.job;
    const progress =
      kept && kept.checkpoint === checkpoint?.name
        ? kept
        : { state: after(last), counts: { ...counts }, usage: { ...bulk?.usage } };
    const sender = new RowSender(task, database, progress.state.grant);
    await new BulkPut(task, plan, { output, objects, sender, last, progress }).#run(memory);
  }

  readonly #task: TransferTask;
  readonly #plan: BulkPlan;
  readonly #output: Output;
  readonly #objects: readonly BucketObject[];
  readonly #sender: RowSender;
  /** The last checkpoint, and the work so far. The grant of that state is the one of a predecessor. */
  #saved: BulkState;
  readonly #progress: Progress;
  /** The writes of the next round by their keys, which differ, so that the last row with a key wins. */
  readonly #round = new Map<string, Write>();
  #isSending = false;
  /** The rows that this attempt may send now, and when they are due for a checkpoint, in monotonic milliseconds. */
  #stretch: { readonly table: Table; readonly until: number; readonly dueAt: number } | undefined;
  /** The work since the last checkpoint. */
  #weight = 0;
  /** When the units so far are paid for, in monotonic milliseconds. */
  #paidAt = 0;

  private constructor(task: TransferTask, plan: BulkPlan, parts: Parts) {
    this.#task = task;
    this.#plan = plan;
    this.#output = parts.output;
    this.#objects = parts.objects;
    this.#sender = parts.sender;
    this.#saved = parts.last;
    this.#progress = parts.progress;
  }

  async #run(memory: BulkMemory): Promise<void> {
    const task = this.#task;
    const { state } = this.#progress;
    memory.kept = undefined;
    try {
      await this.#writeReports();
      await this.#writeRows();
      await this.#flush();
      await this.#save();
      await this.#pay(Number.POSITIVE_INFINITY);
      await this.#writeManifest();
    } catch (error) {
      // Rows after the checkpoint may be written.
      if (error instanceof TransferError) await this.#writeManifest('NOT_AVAILABLE');
      else if (!this.#isSending) {
        await this.#flush();
        memory.kept = { ...this.#progress, checkpoint: task.job.checkpoint?.name };
      }
      throw error;
    }
    const [cut] = state.cut;
    if (cut !== undefined && !task.isCancelling)
      throw new TransferError(
        'ValidationException',
        `Not all of ${JSON.stringify(this.#objects[cut]?.key)} could be read. The manifest names all such objects.`,
      );
    const isDone = state.read.length === this.#objects.length;
    await task.end(isDone ? 'COMPLETED' : 'CANCELLED');
  }

  /** The grant of a predecessor, until its rows are done. */
  get #inherited(): Grant | undefined {
    const { state, counts } = this.#progress;
    return state.grant && counts.items < state.grant.until ? state.grant : undefined;
  }

  get #isCancelled(): boolean {
    return this.#task.isCancelling && !this.#inherited;
  }

  async #writeRows(): Promise<void> {
    const task = this.#task;
    const { backups, thresholds, clock } = task.context;
    const { state, counts } = this.#progress;
    const weightMax = 2 * thresholds.backupFileBytes;
    const bucket = task.bucket(this.#plan);
    let before = sizeOfObjects(this.#objects.slice(0, state.read.length));
    for (const [object, source] of this.#objects.entries()) {
      if (object < state.read.length) continue;
      if (this.#isCancelled) return;
      const pieces = this.#counted(bucket.bytesOf(source), before);
      let index = 0;
      let fault: string | undefined;
      for await (const rows of backups.formats.rows(pieces, this.#plan, (n) => task.pace(n))) {
        await task.pace(0);
        for (const row of rows) {
          if (!row.item && row.line === undefined) fault = row.problem;
          else if (index++ >= state.rows) {
            let stretch = this.#stretch;
            if (
              !stretch ||
              counts.items >= stretch.until ||
              this.#weight >= weightMax ||
              clock.monotonic() >= stretch.dueAt
            )
              stretch = await this.#nextStretch();
            if (!stretch) return;
            await this.#take(stretch.table, { object, index: index - 1 }, row);
            state.rows = index;
            this.#weight += ROW_SHARE * weightMax + (row.item ? sizeOfItem(row.item) : 0);
          }
        }
      }
      if (fault !== undefined) {
        state.cut.push(object);
        counts.items++;
        this.#report('errors', { object }, fault);
      }
      state.read.push(index);
      state.rows = 0;
      before += source.bytes;
      counts.bytes = before;
      this.#weight += OBJECT_SHARE * weightMax;
      if (this.#weight >= weightMax) await this.#nextStretch();
    }
  }

  /** Saves the rows so far, and gets a grant for the next ones. Undefined if the job is cancelled. */
  async #nextStretch() {
    const task = this.#task;
    const { clock } = task.context;
    await this.#flush();
    if (this.#isCancelled) return undefined;
    const { items } = this.#progress.counts;
    const used = items - task.job.counts.items;
    // A grant would expire in a long pause.
    if (this.#paidAt > clock.monotonic() && !this.#inherited) {
      await this.#save();
      await this.#pay(Number.POSITIVE_INFINITY);
    }
    const table = await this.#sender.table();
    const rows = Math.min(Math.max(2 * used, GRANT_ROWS_MIN), GRANT_ROWS_MAX);
    const grant = this.#inherited ?? { until: items + rows, at: task.now };
    await this.#sender.acquire(grant.at, () => this.#save(grant));
    this.#stretch = { table, until: grant.until, dueAt: clock.monotonic() + STRETCH_MS };
    return this.#stretch;
  }

  async *#counted(pieces: AsyncIterable<Uint8Array>, before: number): AsyncIterable<Uint8Array> {
    const { counts } = this.#progress;
    let bytes = before;
    for await (const piece of pieces) {
      for (let at = 0; at < piece.length; at += PIECE_BYTES) {
        const slice = piece.subarray(at, at + PIECE_BYTES);
        yield slice;
        bytes += slice.length;
        counts.bytes = Math.max(counts.bytes, bytes);
      }
    }
  }

  async #take(table: Table, place: Place, row: FileRow): Promise<void> {
    const { rowRules } = this.#task.context.backups;
    const { counts } = this.#progress;
    const planned = row.item ? rowRules.plan(table, row.item, row.condition) : row;
    if (planned.problem !== undefined) this.#report('errors', place, planned.problem, row);
    else {
      const key = toHex(storageKey(0, planned.key));
      if (this.#round.has(key) || this.#round.size === ROUND_ROWS) await this.#flush();
      this.#round.set(key, { ...place, ...planned, row, number: counts.items });
      // A condition may have large values.
      this.#weight += row.condition ? JSON.stringify(row.condition).length : 0;
    }
    counts.items++;
  }

  async #flush(): Promise<void> {
    const { clock, backups } = this.#task.context;
    const { usage } = this.#progress;
    const table = this.#stretch?.table;
    if (!table || this.#round.size === 0) return;
    const writes = [...this.#round.values()];
    const beganAt = Math.max(this.#paidAt, clock.monotonic());
    let units = 0;
    this.#isSending = true;
    for (const [i, outcome] of (await this.#sender.send(table, writes)).entries()) {
      const write = writes[i] as Write;
      if (outcome.kind === 'unknown') this.#report('errors', write, UNKNOWN, write.row);
      else if (outcome.kind === 'invalid')
        this.#report('errors', write, outcome.message, write.row);
      else {
        const cost = backups.rowRules.costOf(table, outcome);
        units += cost.units;
        for (const [name, bytes] of cost.bytes) usage[name] = (usage[name] ?? 0) + bytes;
        if (outcome.kind === 'condition-failed')
          this.#report('condition-check-failures', write, FAILED, write.row, outcome.item);
      }
    }
    this.#round.clear();
    this.#isSending = false;
    if (this.#plan.unitsPerSecond === undefined) return;
    this.#paidAt = beganAt + (1000 * units) / this.#plan.unitsPerSecond;
    await this.#pay(STRETCH_MS);
  }

  async #pay(longestMs: number): Promise<void> {
    const { clock, runner } = this.#task.context;
    const owedMs = Math.ceil(this.#paidAt - clock.monotonic());
    if (owedMs > 0) await runner.pause(Math.min(owedMs, longestMs));
  }

  /** A row with an unknown outcome is reported even if no errors were asked for, since nothing else tells which one it is. */
  #report(report: Report, place: Place, message: string, row?: FileRow, old?: Uint8Array): void {
    const { state, counts } = this.#progress;
    if (report === 'errors') counts.errors++;
    if (!this.#plan.reports.includes(report) && message !== UNKNOWN) return;
    const itemLocation = { inputSourceArn: this.#arnOf(place.object), itemIndex: place.index };
    const members = [
      JSON.stringify({ itemLocation, errorMessages: [message] }).slice(1, -1),
      ...(row?.item ? [`"newImage":${attributeMapText(row.item)}`] : []),
      ...(old ? [`"oldImage":${utf8Text(old)}`] : []),
    ];
    const line = `{${members.join(',')}}\n`;
    state.lines[report] ??= [];
    state.lines[report].push(line);
    this.#weight += line.length;
  }

  async #save(grant = this.#inherited): Promise<void> {
    const { state, counts, usage } = this.#progress;
    const totalBytes = sizeOfObjects(this.#objects);
    state.turn++;
    const saved = { ...state, read: [...state.read], cut: [...state.cut], grant };
    await this.#task.checkpoint(saved, {
      counts: { ...counts },
      done: counts.bytes / Math.max(1, totalBytes),
      bulk: { totalBytes, usage: { ...usage } },
    });
    this.#saved = saved;
    const { lines, part } = after(saved);
    Object.assign(state, { lines, part });
    this.#weight = 0;
    await this.#writeReports();
  }

  async #writeReports(): Promise<void> {
    const task = this.#task;
    const name = `output-${String(this.#saved.part).padStart(5, '0')}.json.gz`;
    for (const [report, lines] of Object.entries(this.#saved.lines)) {
      const key = `${this.#plan.output.prefix}${task.job.id}-0/output/${report}/${name}`;
      const bytes = await task.context.backups.formats.compressed(lines);
      await putOutput(task, this.#output, key, bytes);
    }
  }

  /** `unknown` is the status of the objects after the checkpoint, if some of their rows may be written. */
  #writeManifest(unknown?: 'NOT_AVAILABLE'): Promise<void> {
    const [state, output] = [this.#saved, this.#output];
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

/** Lists the objects, and makes the first checkpoint. */
async function begin(task: TransferTask, plan: BulkPlan): Promise<BulkState> {
  const listed = await task.listObjects(plan);
  const objects = await task.folder.putDocument('objects', listed);
  const state = { turn: 0, objects, read: [], rows: 0, cut: [], lines: {}, part: 0 };
  const bulk = { totalBytes: sizeOfObjects(listed), usage: {} };
  await task.checkpoint(state, { counts: task.job.counts, done: 0, bulk });
  return state;
}

/** A copy of a checkpoint, for the work that follows it. */
function after(saved: BulkState): BulkState {
  const part = saved.part + Math.sign(Object.keys(saved.lines).length);
  return { ...saved, read: [...saved.read], cut: [...saved.cut], lines: {}, part };
}
