import { appendFile, readFile, rm, stat, truncate } from 'node:fs/promises';
import { join } from 'node:path';
import { syncDirectory } from '../../platform/system/index.ts';
import { chained, FORMAT, fileName, fileNumbers, type Link, linkOf, ORIGIN } from './chain.ts';

/** A file is read as a whole at the start, and to verify it. */
const FILE_BYTES_MAX = 16 * 1024 * 1024;
const FILES_MIN = 8;
/** Hashing this much holds the event loop for about two milliseconds. */
const BATCH_BYTES = 256 * 1024;

export interface AuditFilesOptions {
  readonly directory: string;
  readonly node: string;
  /** The size of all files together. */
  readonly budgetBytes: number;
  /** Called with the last record of each file that is complete. */
  readonly onFull: (head: Link) => void;
}

/** Chains records, appends them to the newest file, and deletes the oldest files. */
export class AuditFiles {
  /** The last record that is durable. */
  head = ORIGIN;
  /** The bytes of an incomplete last line that were cut off at the start. */
  tornBytes = 0;
  readonly #options: AuditFilesOptions;
  readonly #fileBytes: number;
  #number = 1;
  /** The durable part of the newest file. */
  #size = 0;

  private constructor(options: AuditFilesOptions) {
    this.#options = options;
    this.#fileBytes = Math.min(FILE_BYTES_MAX, options.budgetBytes / FILES_MIN);
  }

  static async open(options: AuditFilesOptions): Promise<AuditFiles> {
    const files = new AuditFiles(options);
    await files.#recover();
    return files;
  }

  /** Complete lines stay even if they are damaged, since they are evidence. */
  async #recover(): Promise<void> {
    const numbers = (await fileNumbers(this.#options.directory)).reverse();
    for (const number of numbers) {
      const bytes = await readFile(this.#path(number));
      const size = bytes.lastIndexOf('\n') + 1;
      if (number === numbers[0]) {
        this.#number = number;
        this.#size = size;
        this.tornBytes = bytes.length - size;
      }
      const last = bytes.toString('utf8', 0, size).split('\n').findLast(linkOf);
      this.head = linkOf(last ?? '') ?? ORIGIN;
      if (last) return;
    }
  }

  /** Makes some of the first records durable, and resolves with their number. If it rejects, the same records can be given again. */
  async append(records: readonly string[]): Promise<number> {
    const size = await this.#sizeOf(this.#number);
    // A crash or a failed write has left a part of a batch.
    if (size > this.#size) await truncate(this.#path(this.#number), this.#size);
    // The file was moved away or shortened.
    if (size < this.#size) this.#nextFile();

    const isNew = this.#size === 0;
    const header = isNew ? chained(this.head, this.#header()) : undefined;
    let head: Link = header ?? this.head;
    let text = header?.line ?? '';
    let bytes = Buffer.byteLength(text);
    let count = 0;
    for (const record of records) {
      const next = chained(head, record);
      const length = Buffer.byteLength(next.line);
      const fits = this.#size + bytes + length <= this.#fileBytes && bytes < BATCH_BYTES;
      if (!fits && (count > 0 || !isNew)) break;
      head = next;
      text += next.line;
      bytes += length;
      count++;
    }
    if (count === 0) {
      this.#nextFile();
      return 0;
    }
    if (isNew) await this.#makeRoom();
    await appendFile(this.#path(this.#number), text, { mode: 0o640, flush: true });
    if (isNew) await syncDirectory(this.#options.directory);
    this.#size += bytes;
    this.head = { seq: head.seq, hash: head.hash };
    return count;
  }

  /** Each file begins with the hash before it, so that it can be verified when the older ones are gone. */
  #header(): string {
    return JSON.stringify({
      event: 'file',
      format: FORMAT,
      node: this.#options.node,
      previous: this.head.hash,
    });
  }

  #nextFile(): void {
    this.#number++;
    this.#size = 0;
    this.#options.onFull(this.head);
  }

  /** Deletes the oldest files until a whole new one is within the budget. */
  async #makeRoom(): Promise<void> {
    let room = this.#options.budgetBytes - this.#fileBytes;
    const old: number[] = [];
    const numbers = (await fileNumbers(this.#options.directory))
      .filter((number) => number < this.#number)
      .reverse();
    for (const number of numbers) {
      room -= await this.#sizeOf(number);
      // The newest one has the head of the chain.
      if (room < 0 && number !== numbers[0]) old.unshift(number);
    }
    for (const number of old) await rm(this.#path(number), { force: true });
  }

  async #sizeOf(number: number): Promise<number> {
    try {
      return (await stat(this.#path(number))).size;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return 0;
      throw error;
    }
  }

  #path(number: number): string {
    return join(this.#options.directory, fileName(number));
  }
}
