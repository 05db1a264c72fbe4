import { rm } from 'node:fs/promises';
import { Semaphore } from '../../base/budgets/index.ts';
import { performance, RealDate } from '../../platform/timers/index.ts';
import { errorSummary, forEach, mayHaveRun, OutcomeUnknownError, pause } from '../client/index.ts';
import { type Members, membersOf, objectsOf } from '../formats/index.ts';
import { CapacityLimit } from './capacity-limit.ts';
import { ownCall } from './changes.ts';
import { readSaved, replaceFile } from './files.ts';
import { type Cursor, pagesOf, readEach, type SegmentRead, startOfScan } from './reading.ts';
import type { Table } from './table.ts';

const FORMAT = 'flotilla-sql-1';
const SEGMENTS = 4;
const BATCH = { statements: 25, characters: 48_000 };
/** A page has at most 1 MB of items, so that few large items are written at a time. */
const IN_FLIGHT = { pages: 3, batches: 16 };
/** A batch that takes longer shows a busy cluster. It then keeps its place for the excess once more, which leaves that time to clients. */
const PROMPT_MS = 100;
const REST_MS_MAX = 1_000;
const SAVE_MS = 1_000;
/** A later command is a new job, for which other items may match. It does not go on from the cursors. */
const CURSORS_LIFE_MS = 3_600_000;
/** The errors of a statement that no repetition cures. */
const FINAL_ERRORS = /^(Validation|AccessDenied|ItemCollectionSizeLimitExceeded)/;
const NO_RESPONSE = { Code: 'InternalServerError', Message: 'the response was lost' };

/** The reads that find the items: a Scan with `input`, or else the `queries`. An item counts only if it `matches`. */
export interface Search {
  readonly way: string;
  readonly input?: object;
  readonly queries?: readonly SegmentRead[];
  /** The same reads without a filter. They return the attributes that the condition names. */
  readonly unfiltered: Pick<Search, 'input' | 'queries'>;
  readonly matches: (item: Members) => boolean;
}

export interface BulkWriteOptions {
  readonly search: Search;
  /** The PartiQL for one item, which must be safe when it runs twice. The attributes of the key follow the `parameters`. */
  readonly text: string;
  readonly parameters: readonly Members[];
  /** Whether an item that has been written no longer matches. */
  readonly endsMatch: boolean;
  /** Whether the item looks as the statement leaves it. */
  readonly hasLeft: (item: Members) => boolean;
  /** It differs between tables and statements. */
  readonly job: string;
  /** A copy of a cluster has the same tables, and perhaps other items. */
  readonly endpoint: string;
  readonly progressFile: string;
  readonly unitsPerSecond: number | undefined;
  /** Gets a time of the archive that is before the first write, if there is one. */
  readonly onBegin: (from: number) => void;
  readonly onFailure: (key: Members, reason: string) => void;
  readonly notice: (message: string) => void;
}

/** Each item that was found is counted once. A `skipped` one no longer matched when its turn came. */
type Counts = Record<'changed' | 'skipped' | 'failed', number>;

interface SavedRun {
  readonly format: typeof FORMAT;
  readonly job: string;
  readonly way: string;
  readonly endpoint: string;
  readonly time: number;
  readonly from: number | undefined;
  readonly cursors: Cursor[];
  readonly counts: Counts;
  /** The keys before the cursors that `counts` lacks. They may or may not have been written. */
  readonly open: readonly Members[];
}

/** Runs one statement for each item of a search. The keys of a page are saved before they are written, so that no kill spoils the counts (M7). */
export class BulkWrite {
  readonly status = { read: 0, matched: 0, changed: 0, skipped: 0, failed: 0 };
  /** Whether the progress file has this run. */
  canResume = false;
  readonly #table: Table;
  readonly #options: BulkWriteOptions;
  readonly #limit: CapacityLimit | undefined;
  readonly #inFlight = new Semaphore(IN_FLIGHT.batches);
  readonly #stopping: AbortSignal;
  /** The JSON of a member of a batch, up to the key. */
  readonly #head: string;

  constructor(table: Table, options: BulkWriteOptions) {
    const { text, parameters, unitsPerSecond: rate } = options;
    this.#table = table;
    this.#options = options;
    this.#stopping = table.client.retries.stopping ?? new AbortController().signal;
    this.#limit = rate === undefined ? undefined : new CapacityLimit(rate, this.#stopping);
    const values = parameters.map((value) => `${JSON.stringify(value)},`).join('');
    this.#head = `{"Statement":${JSON.stringify(text)},"Parameters":[${values}`;
  }

  /** Those of the condition's attributes that no item of the search has. It reads only until it has seen each. */
  async absent(names: readonly string[]): Promise<string[]> {
    const { input, queries } = this.#options.search.unfiltered;
    let [left, hasItems] = [[...new Set(names)], false];
    if (left.length === 0) return [];
    for await (const page of pagesOf(this.#table, this.#start(), input, this.#limit, queries)) {
      hasItems ||= page.items.length > 0;
      left = left.filter((name) => !page.items.some((item) => Object.hasOwn(item, name)));
      if (left.length === 0) break;
    }
    return hasItems ? left : [];
  }

  /** Counts the items, and resolves with the first ones. */
  async preview(count: number): Promise<Members[]> {
    const keys: Members[] = [];
    for await (const found of this.#find(this.#start())) {
      this.status.matched += found.length;
      keys.push(...found.slice(0, count - keys.length));
    }
    return this.#read(keys);
  }

  /** Resolves with the times of the archive between which all writes are, as far as it has them. */
  async run(): Promise<{ from: number | undefined; to: number | undefined }> {
    const { progressFile, job, endpoint, search, endsMatch, notice } = this.#options;
    const saved = await readSaved<SavedRun>(progressFile, FORMAT);
    if (saved && saved.job !== job)
      throw new Error(`${progressFile} belongs to another statement or table: choose another file`);
    const from = saved ? saved.from : await this.#present();
    // If written items no longer match, the search begins anew. It then also finds those that have come while the command was away.
    const isRecent = saved && Math.abs(RealDate.now() - saved.time) < CURSORS_LIFE_MS;
    const goesOn =
      !endsMatch && isRecent && saved.way === search.way && saved.endpoint === endpoint;
    if (saved && !goesOn && !endsMatch) notice('beginning anew, since other items may match now');
    const cursors = goesOn ? saved.cursors : this.#start();
    const counts = { changed: 0, skipped: 0, failed: 0 };
    if (saved && (goesOn || endsMatch)) {
      this.canResume = true;
      notice(`resuming after ${saved.counts.changed} items`);
      add(counts, saved.counts);
      add(this.status, counts);
      add(counts, await this.#write(saved.open, true));
      if (endsMatch) counts.failed = this.status.failed = 0;
    }

    const open = new Set<readonly Members[]>();
    const writing: Promise<void>[] = [];
    let savedAt = 0;
    const head = { format: FORMAT, job, way: search.way, endpoint, from } as const;
    const save = async () => {
      const run: SavedRun = {
        ...head,
        time: RealDate.now(),
        cursors,
        counts,
        open: [...open].flat(),
      };
      await replaceFile(progressFile, JSON.stringify(run));
      [savedAt, this.canResume] = [performance.now(), true];
    };
    await save();
    if (from !== undefined) this.#options.onBegin(from);
    try {
      for await (const keys of this.#find(cursors)) {
        if (keys.length > 0) open.add(keys);
        if (keys.length > 0 || performance.now() - savedAt >= SAVE_MS) await save();
        if (keys.length === 0) continue;
        const written = this.#write(keys, false).then((ofPage) => {
          add(counts, ofPage);
          open.delete(keys);
        });
        // An error is thrown when it is the turn of its page.
        written.catch(() => {});
        if (writing.push(written) === IN_FLIGHT.pages) await writing.shift();
      }
      await Promise.all(writing);
    } finally {
      await Promise.allSettled(writing);
    }
    await this.#table.checkSame();
    const to = from && counts.changed > 0 ? await this.#present() : undefined;
    await rm(progressFile, { force: true });
    return { from, to };
  }

  #start(): Cursor[] {
    return startOfScan(this.#options.search.queries?.length ?? SEGMENTS);
  }

  /** Yields the matching items of each page, when `cursors` has been moved behind it. */
  async *#find(cursors: Cursor[]): AsyncGenerator<Members[]> {
    const { input, queries, matches } = this.#options.search;
    const { keyNames } = this.#table;
    const keyOf = (item: Members) => Object.fromEntries(keyNames.map((name) => [name, item[name]]));
    for await (const page of pagesOf(this.#table, cursors, input, this.#limit, queries)) {
      cursors[page.segment] = page.next;
      this.status.read += page.read;
      yield page.items.filter(matches).map(keyOf);
    }
  }

  async #write(keys: readonly Members[], isInDoubt: boolean): Promise<Counts> {
    const counts = { changed: 0, skipped: 0, failed: 0 };
    const size = Math.min(BATCH.statements, Math.ceil(BATCH.characters / this.#head.length));
    const batches = Array.from({ length: Math.ceil(keys.length / size) }, (_, i) =>
      keys.slice(i * size, (i + 1) * size),
    );
    await forEach(batches, IN_FLIGHT.batches, async (batch) => {
      const ofBatch = await this.#inFlight.run(() => this.#writeBatch(batch, isInDoubt));
      add(counts, ofBatch);
      add(this.status, ofBatch);
    });
    return counts;
  }

  /** While `isInDoubt`, an earlier attempt may have written an item. A failed condition may then be its effect, which the item shows. */
  async #writeBatch(keys: readonly Members[], isInDoubt: boolean): Promise<Counts> {
    const { keyNames } = this.#table;
    const counts = { changed: 0, skipped: 0, failed: 0 };
    const client = this.#table.client.watched((error) => {
      isInDoubt ||= mayHaveRun(error);
    });
    const doubtful: Members[] = [];
    let backoff = client.backoff();
    for (const left = [...keys]; left.length > 0; ) {
      let sent: Members[] = [];
      const send = async (count: number, more: object = {}) => {
        this.#stopping.throwIfAborted();
        await this.#table.checkSameIfDue();
        sent = left.splice(0, count);
        const members = sent.map(
          (key) => `${this.#head}${keyNames.map((one) => JSON.stringify(key[one]))}]}`,
        );
        const input = `${JSON.stringify({ ...more, Statements: [] }).slice(0, -2)}${members}]}`;
        const began = performance.now();
        const output = await client.call('BatchExecuteStatement', input).catch((error: unknown) => {
          if (!(error instanceof OutcomeUnknownError)) throw error;
          return {} as Members;
        });
        const excessMs = performance.now() - began - PROMPT_MS;
        if (excessMs > 0) await pause(Math.min(excessMs, REST_MS_MAX), this.#stopping);
        return output;
      };
      const output = await (this.#limit?.batch(left.length, send) ?? send(left.length));
      const responses = objectsOf(output['Responses']);
      const again: Members[] = [];
      for (const [i, key] of sent.entries()) {
        const error = responses[i] ? responses[i]['Error'] : NO_RESPONSE;
        const { Code, Message } = membersOf(error);
        if (!error) counts.changed++;
        else if (Code === 'ConditionalCheckFailed' && isInDoubt) doubtful.push(key);
        else if (Code === 'ConditionalCheckFailed') counts.skipped++;
        else if (FINAL_ERRORS.test(String(Code))) {
          counts.failed++;
          this.#options.onFailure(key, String(Message));
        } else again.push({ key, Code, Message });
      }
      if (again.length < sent.length) backoff = client.backoff();
      if (again.length === 0) continue;
      left.push(...again.map(({ key }) => key as Members));
      isInDoubt ||= again.some(({ Code }) => Code === NO_RESPONSE.Code);
      if (again.some(({ Code }) => Code === 'ResourceNotFound')) await this.#table.checkSame();
      if (!(await backoff.pause()))
        throw new Error(`${again[0]?.['Code']}: ${again[0]?.['Message']}`);
    }
    const done = (await this.#read(doubtful)).filter(this.#options.hasLeft).length;
    add(counts, { changed: done, skipped: doubtful.length - done, failed: 0 });
    return counts;
  }

  async #read(keys: readonly Members[]): Promise<Members[]> {
    const items: Members[] = [];
    const texts = keys.map((key) => this.#table.keyOf(key));
    await readEach(this.#table, texts, {}, (found) => {
      for (const item of found.values()) if (item) items.push(item);
    });
    return items;
  }

  /** A time of the archive between all writes so far and all later ones. Undefined if the table has no recovery, or this key cannot use it. */
  async #present(): Promise<number | undefined> {
    try {
      const backups = await this.#table.call('DescribeContinuousBackups');
      const all = membersOf(backups['ContinuousBackupsDescription']);
      const recovery = membersOf(all['PointInTimeRecoveryDescription']);
      if (recovery['PointInTimeRecoveryStatus'] !== 'ENABLED') return undefined;
      const input = { ExportFromTime: recovery['LatestRestorableDateTime'] ?? 0, Limit: 1 };
      const page = await ownCall<{ ExportToTime: number }>(this.#table, 'ListChanges', input);
      return 1000 * page.ExportToTime;
    } catch (error) {
      this.#options.notice(`the times for an undo are not known: ${errorSummary(error)}`);
      return undefined;
    }
  }
}

function add(sum: Counts, { changed, skipped, failed }: Counts): void {
  sum.changed += changed;
  sum.skipped += skipped;
  sum.failed += failed;
}
