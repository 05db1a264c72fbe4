import { resolve } from 'node:path';
import { attributeMapText } from '../../../state/item/index.ts';
import {
  type ApiClient,
  BatchWriter,
  errorSummary,
  isRefusal,
  putOf,
  type RefusedWrite,
} from '../../client/index.ts';
import { type KeyAttribute, keysOfTable, keyText } from '../../formats/index.ts';
import { type DeclaredTable, setSettings } from '../../tables/index.ts';
import { hasItems } from '../reading.ts';
import { Table } from '../table.ts';
import { Duplicates, type RowLocation, RowSet } from './duplicates.ts';
import { Input, type InputOptions } from './input.ts';
import { Progress } from './progress.ts';
import { type Source, sourcesAt } from './sources.ts';

/** Rows are written in groups of at most this many rows or characters. */
const GROUP_ROWS_MAX = 100;
const GROUP_LENGTH_MAX = 1_000_000;
const GROUPS_IN_FLIGHT = 8;

export interface Problem {
  readonly kind: 'bad' | 'duplicate';
  readonly file: string;
  readonly line: number;
  readonly reason: string;
}

export interface ImportOptions extends Omit<InputOptions, 'keys' | 'notice'> {
  readonly paths: readonly string[];
  readonly table: string;
  /** The table to create if there is none. */
  readonly definition?: Pick<DeclaredTable, 'input' | 'timeToLive' | 'recoveryDays'> | undefined;
  /** Whether the table may have items. An import that resumes needs no such leave. */
  readonly overwrites: boolean;
  /** Without these two, a bad row or a duplicate key keeps everything from being written. */
  readonly skipsBadRows: boolean;
  readonly duplicates?: 'first' | 'last' | undefined;
  readonly isDryRun: boolean;
  /** The check ends after this many bad rows, unless they are skipped. */
  readonly badRowsMax: number;
  readonly progressFile: string;
  /** The file to which the caller writes the problems. */
  readonly report?: string | undefined;
  readonly notice: (message: string) => void;
  readonly onProblem: (problem: Problem) => void;
}

export interface ImportResult {
  /** `refused`: nothing was written. `partial`: the table has refused rows, which were not to be skipped. */
  readonly outcome: 'imported' | 'checked' | 'refused' | 'partial';
  readonly rows: number;
  /** With those that were written before the import resumed. */
  readonly imported: number;
  readonly bad: number;
  readonly duplicates: number;
  readonly resumedAfter: number;
}

interface Group {
  readonly places: readonly RowLocation[];
  /** The row after it. */
  readonly end: number;
  readonly written: Promise<RefusedWrite[]>;
}

/** Imports files in two passes. The first finds bad rows and duplicate keys. In the second, all keys differ, so that the order is free. */
export class Import {
  readonly #client: ApiClient;
  readonly #options: ImportOptions;
  readonly #sources: Source[] = [];
  #input: Input | undefined;
  #phase: 'surveying' | 'checking' | 'writing' = 'surveying';
  #rowsOfPhase = 0;

  constructor(client: ApiClient, options: ImportOptions) {
    this.#client = client;
    this.#options = options;
  }

  get status() {
    const bytes = this.#sources.reduce((sum, { size }) => sum + size, 0);
    return {
      phase: this.#phase,
      rows: this.#rowsOfPhase,
      bytesRead: this.#input?.bytesRead ?? 0,
      bytes,
    };
  }

  async run(): Promise<ImportResult> {
    const { paths, progressFile, report = progressFile } = this.#options;
    // When a command is repeated, its directory or its pattern has these too.
    const own = [progressFile, `${progressFile}.new`, report].map((path) => resolve(path));
    try {
      for (const path of paths)
        for (const source of await sourcesAt(path))
          if (!own.includes(resolve(source.name))) this.#sources.push(source);
      if (this.#sources.length === 0) throw new Error('there is no file to import');
      return await this.#run();
    } finally {
      for (const source of this.#sources) await source.close?.();
    }
  }

  async #run(): Promise<ImportResult> {
    const options = this.#options;
    const { definition, notice, skipsBadRows } = options;
    const found = await Table.find(this.#client, options.table);
    const keys = this.#keysOf(found);
    // Only the check of the files tells whether saved progress is that of this import. Without any, the user need not wait for that.
    const mayResume = await Progress.exists(options.progressFile);
    if (found && !mayResume) await this.#checkEmpty(found);
    const versions = this.#versions();
    const input = new Input(this.#sources, { ...options, keys });
    this.#input = input;
    const columns = [...((await input.survey()) ?? [])];
    if (columns.length > 0)
      notice(
        `columns: ${columns.map(([name, { type }]) => `${JSON.stringify(name)} ${type}`).join(', ')}`,
      );
    const { skipped, ...counts } = await this.#check(input, keys);
    const unwritten = { ...counts, imported: 0, resumedAfter: 0 };
    if ((counts.bad > 0 && !skipsBadRows) || (counts.duplicates > 0 && !options.duplicates))
      return { outcome: 'refused', ...unwritten };
    if (options.isDryRun) return { outcome: 'checked', ...unwritten };

    const table = found ?? (await Table.create(this.#client, definition?.input ?? {}));
    if (!found) notice(`created the table ${table.name}`);
    if (!found && definition?.timeToLive !== undefined)
      await setSettings(this.#client, table.name, { ttl: definition.timeToLive });
    const { format, encoding, delimiter, header, duplicates } = options;
    const job = [
      table.identity,
      versions,
      columns,
      counts,
      format,
      encoding,
      delimiter,
      header,
      duplicates,
      ...(options.isVerbatim ? ['verbatim'] : []),
      ...(columns.length === 0 ? (options.types ?? []) : []),
    ];
    const progress = new Progress(options.progressFile, job, notice);
    // The check of the files may have taken an hour.
    if (!(await progress.load()) && found) await this.#checkEmpty(found);
    // A table that exists may be one that an earlier run has created before it failed here.
    if (definition?.recoveryDays !== undefined)
      await this.#enableRecovery(table, definition.recoveryDays);
    // From the first write on, the table has items, and only this file lets the same command go on.
    await progress.save();
    const resumedAfter = progress.rows;
    await this.#write(input, table, skipped, progress).catch(async (error: unknown) => {
      await progress.save();
      throw error;
    });
    await progress.remove();
    if (this.#versions() !== versions)
      throw new Error('a file has changed while it was imported: import it again with --overwrite');
    const bad = counts.bad + progress.refused;
    const outcome = bad > 0 && !skipsBadRows ? 'partial' : 'imported';
    return {
      outcome,
      ...counts,
      bad,
      imported: counts.rows - bad - counts.duplicates,
      resumedAfter,
    };
  }

  async #enableRecovery({ name }: Table, days: number): Promise<void> {
    await setSettings(this.#client, name, { recovery: `${days}` }).catch((error: unknown) => {
      throw new Error(
        `the table ${name} cannot get the point-in-time recovery of its definition: ${errorSummary(error)}; correct that, or leave out --create-from to import without recovery`,
        { cause: error },
      );
    });
  }

  async #checkEmpty(table: Table): Promise<void> {
    const { overwrites, isDryRun, notice } = this.#options;
    if (overwrites) return;
    const obstacle = await hasItems(table).then(
      (isFilled) => isFilled && `the table ${table.name} has items`,
      (error: unknown) => {
        if (!isRefusal(error, 'AccessDenied')) throw error;
        return `the table ${table.name} may have items, since this key may not scan it`;
      },
    );
    if (!obstacle) return;
    const message = `${obstacle}: add --overwrite to let each row replace the item with its key`;
    if (!isDryRun) throw new Error(message);
    notice(message);
  }

  #keysOf(found: Table | undefined): readonly KeyAttribute[] {
    const { table, definition } = this.#options;
    const wanted = definition && keysOfTable(definition.input);
    const keys = found?.keys ?? wanted;
    if (!keys) throw new Error(`there is no table ${table}: create it, or add --create KEY`);
    const keySchemaText = (list: readonly KeyAttribute[]) =>
      list
        .filter((key) => !key.isOfIndex)
        .map(({ name, type }) => `${name}:${type}`)
        .join(',');
    if (wanted && keySchemaText(wanted) !== keySchemaText(keys))
      throw new Error(`the table ${table} exists with the key ${keySchemaText(keys)}`);
    return keys;
  }

  #versions(): string {
    return this.#sources.map((source) => source.version()).join();
  }

  async #check(input: Input, keys: readonly KeyAttribute[]) {
    const { skipsBadRows, badRowsMax, duplicates: kept, notice, stopping } = this.#options;
    await using finder = new Duplicates();
    let [rows, bad, duplicates] = [0, 0, 0];
    this.#phase = 'checking';
    for await (const { file, row } of input.rows()) {
      const place = { file, line: row.line, row: rows++ };
      this.#rowsOfPhase = rows;
      if (row.item) await finder.add(keyText(row.item, keys), place);
      else this.#report('bad', place, row.problem);
      if (row.item || ++bad < badRowsMax || skipsBadRows) continue;
      notice(`the check ends after ${bad} bad rows`);
      break;
    }
    const skipped = new RowSet(rows);
    for await (const { earlier, later } of finder.pairs()) {
      stopping.throwIfAborted();
      const [dropped, other] = kept === 'last' ? [earlier, later] : [later, earlier];
      const where = other.file === dropped.file ? '' : ` of ${this.#sources[other.file]?.name}`;
      this.#report('duplicate', dropped, `the key is the same as in line ${other.line}${where}`);
      skipped.add(dropped.row);
      duplicates++;
    }
    return { rows, bad, duplicates, skipped };
  }

  async #write(input: Input, table: Table, skipped: RowSet, progress: Progress): Promise<void> {
    const writer = new BatchWriter(table.client, table.name);
    const groups: Group[] = [];
    let [writes, places]: [string[], RowLocation[]] = [[], []];
    let [rows, length] = [0, 0];
    const send = async () => {
      await table.checkSameIfDue();
      const written = writer.write(writes);
      // An error is thrown when it is the turn of its group.
      written.catch(() => {});
      groups.push({ places, end: rows, written });
      [writes, places, length] = [[], [], 0];
    };
    const settle = async (group: Group) => {
      for (const { at, refusal } of await group.written) {
        this.#report('bad', group.places[at] as RowLocation, refusal.reason);
        progress.refused++;
      }
      progress.rows = group.end;
      this.#rowsOfPhase = group.end;
      await progress.saveIfDue();
    };
    this.#phase = 'writing';
    this.#rowsOfPhase = progress.rows;
    for await (const { file, row } of input.rows()) {
      const place = { file, line: row.line, row: rows++ };
      if (!row.item || place.row < progress.rows || skipped.has(place.row)) continue;
      const write = putOf(attributeMapText(row.item));
      writes.push(write);
      places.push(place);
      length += write.length;
      if (writes.length === GROUP_ROWS_MAX || length >= GROUP_LENGTH_MAX) await send();
      if (groups.length === GROUPS_IN_FLIGHT) await settle(groups.shift() as Group);
    }
    await send();
    for (const group of groups) await settle(group);
    await table.checkSame();
  }

  #report(kind: Problem['kind'], { file, line }: RowLocation, reason: string): void {
    this.#options.onProblem({ kind, file: this.#sources[file]?.name ?? '', line, reason });
  }
}
