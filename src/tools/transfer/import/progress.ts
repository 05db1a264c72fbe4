import { createHash } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { performance } from '../../../platform/timers/index.ts';
import { readSaved, replaceFile } from '../files.ts';

const FORMAT = 'flotilla-import-1';
const SAVE_MS = 1_000;

interface SavedProgress {
  readonly format: typeof FORMAT;
  /** A hash of the table, the files, and the options that decide their items. */
  readonly job: string;
  readonly rows: number;
  readonly refused: number;
}

/** The progress of an import, saved in a file. An import that cannot write that file continues without it. */
export class Progress {
  /** All rows before this one are done. */
  rows = 0;
  /** The number of those that the table has refused. */
  refused = 0;
  readonly #path: string;
  readonly #job: string;
  readonly #notice: (message: string) => void;
  #savedAt = performance.now();

  constructor(path: string, job: unknown, notice: (message: string) => void) {
    this.#path = path;
    this.#job = createHash('sha256').update(JSON.stringify(job)).digest('hex');
    this.#notice = notice;
  }

  /** Whether some import has left its progress at this path. */
  static async exists(path: string): Promise<boolean> {
    return (await readSaved<SavedProgress>(path, FORMAT)) !== undefined;
  }

  /** Resolves with whether an earlier run has begun this very import. */
  async load(): Promise<boolean> {
    const saved = await readSaved<SavedProgress>(this.#path, FORMAT);
    if (saved?.job === this.#job) {
      ({ rows: this.rows, refused: this.refused } = saved);
      this.#notice(`resuming after ${saved.rows} rows`);
      return true;
    }
    if (saved)
      this.#notice(
        `${this.#path} is for other files, options or another table, so that this import begins with the first row`,
      );
    return false;
  }

  async saveIfDue(): Promise<void> {
    if (performance.now() - this.#savedAt >= SAVE_MS) await this.save();
  }

  async save(): Promise<void> {
    const saved: SavedProgress = {
      format: FORMAT,
      job: this.#job,
      rows: this.rows,
      refused: this.refused,
    };
    await replaceFile(this.#path, JSON.stringify(saved)).catch((error: Error) =>
      this.#notice(`the import will not be able to resume: ${error.message}`),
    );
    this.#savedAt = performance.now();
  }

  remove(): Promise<void> {
    return rm(this.#path, { force: true });
  }
}
