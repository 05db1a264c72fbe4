import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { DirectoryLockedError, lockDirectory } from '../../../platform/system/index.ts';
import { errorSummary, forEach, pause } from '../../client/index.ts';
import { withPathInError } from '../files.ts';
import { TableMigration, type TableOptions, type TableStatus } from './table-migration.ts';

const TABLES_IN_FLIGHT = 2;
const SAVE_MS = 1_000;

export interface MigrationOptions extends Omit<TableOptions, 'stopping' | 'onFailure'> {
  /** By default, all tables of the source. */
  readonly tables?: readonly string[] | undefined;
  /** The clients must obey it. The first error aborts it too, with itself as the reason. */
  readonly stop: AbortController;
}

/** Migrates several tables. They switch over together or not at all. */
export class Migration {
  readonly #options: MigrationOptions;
  readonly #tables: TableMigration[] = [];

  constructor(options: MigrationOptions) {
    this.#options = options;
  }

  get status(): TableStatus[] {
    return this.#tables.map((table) => table.status);
  }

  /** Rejects with the reason of the stop, unless it has finished, or there is no stream to follow. */
  async run(): Promise<void> {
    const { directory, stop } = this.#options;
    await withPathInError(directory, mkdir(directory, { recursive: true, mode: 0o700 }));
    const lock = await lockDirectory(directory).catch((error: unknown) => {
      throw error instanceof DirectoryLockedError
        ? new Error(`another migration uses ${directory}`)
        : error;
    });
    const fail = (error: unknown) => stop.abort(error);
    const ended = new AbortController();
    const saving = this.#keepSaving(ended.signal).catch(fail);
    await this.#migrate().catch(fail);
    ended.abort();
    await saving;
    for (const table of this.#tables) await table.close().catch(fail);
    await lock.release();
    stop.signal.throwIfAborted();
  }

  async #migrate(): Promise<void> {
    const options = this.#options;
    const { stop, finishes } = options;
    const names = new Set(options.tables ?? (await options.from.tableNames()));
    if (names.size === 0) throw new Error('the source has no tables');
    const failIn = (name: string) => (error: unknown) =>
      stop.abort(new Error(`${name}: ${errorSummary(error)}`, { cause: error }));
    for (const name of names) {
      const table = await TableMigration.prepare(name, {
        ...options,
        directory: join(options.directory, `table-${encodeURIComponent(name)}`),
        stopping: stop.signal,
        notice: (message) => options.notice(`${name}: ${message}`),
        onFailure: failIn(name),
      }).catch(failIn(name));
      if (!table) return;
      this.#tables.push(table);
    }
    const each = (work: (table: TableMigration) => Promise<void>) =>
      forEach(this.#tables, TABLES_IN_FLIGHT, async (table) => {
        if (!stop.signal.aborted) await work(table).catch(failIn(table.status.table));
      });
    const following: Promise<void>[] = [];
    await each(async (table) => {
      await table.copy();
      if (!finishes) following.push(table.follow(stop.signal).catch(failIn(table.status.table)));
    });
    await Promise.all(following);
    if (!finishes) return;
    await each((table) => table.compare());
    await each((table) => table.confirm());
    if (!this.status.every(({ phase }) => phase === 'equal' || phase === 'switched')) return;
    // Until the last step, a failure leaves all tables to be compared again.
    await each((table) => table.copySettings());
    await each((table) => table.startExpiry());
    await each((table) => table.copyPolicy());
    await each((table) => table.switchOver());
  }

  async #keepSaving(ended: AbortSignal): Promise<void> {
    for (; !ended.aborted; await pause(SAVE_MS, ended))
      for (const table of this.#tables) await table.save();
  }
}
