import { type FileHandle, open, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { PRIVATE, readExactly, withPathInError, writeAll } from '../files.ts';

const SEGMENT_BYTES = 64 * 1024 * 1024;
const READ_BYTES = 1024 * 1024;
const SEGMENT_NAME = /^\d{16}\.spool$/;

/**
 * A queue of lines on the disk. A position counts the bytes since the beginning, and each segment is named after its first one. Only the
 * caller knows how much was durable before a crash, so that a torn tail is simply written over.
 */
export class Spool {
  /** The position after the last line. */
  end: number;
  readonly #directory: string;
  /** The positions of the segments, in ascending order. */
  readonly #starts: number[];
  #file: FileHandle | undefined;
  #last: Promise<unknown> = Promise.resolve();

  private constructor(directory: string, starts: number[], end: number) {
    this.#directory = directory;
    this.#starts = starts;
    this.end = end;
  }

  /** Everything after `end` is dropped. */
  static async open(directory: string, end: number): Promise<Spool> {
    const starts: number[] = [];
    for (const name of (await readdir(directory)).filter((one) => SEGMENT_NAME.test(one)).sort()) {
      const start = Number.parseInt(name, 10);
      if (start < end) starts.push(start);
      else await rm(join(directory, name));
    }
    return new Spool(directory, starts, end);
  }

  /** The lines are in the order of the calls. */
  append(lines: readonly string[]): Promise<void> {
    const bytes = Buffer.from(`${lines.join('\n')}\n`);
    return this.#inTurn(async () => {
      if (!this.#file || this.end - this.#lastStart >= SEGMENT_BYTES) {
        await this.#file?.sync();
        await this.#file?.close();
        this.#file = await open(this.#pathOf(this.end), 'w', PRIVATE);
        this.#starts.push(this.end);
      }
      await writeAll(this.#file, bytes, this.end - this.#lastStart);
      this.end += bytes.length;
    });
  }

  /** Makes the lines up to the present `end` durable. */
  sync(): Promise<void> {
    return this.#inTurn(async () => this.#file?.sync());
  }

  /** At least one line from a position before the end on, and the position after these lines. */
  async read(position: number): Promise<{ readonly lines: string[]; readonly next: number }> {
    const at = this.#starts.findLastIndex((start) => start <= position);
    const start = this.#starts[at];
    if (start === undefined) throw new Error('a segment is missing');
    const left = (this.#starts[at + 1] ?? this.end) - position;
    await using file = await open(this.#pathOf(start));
    for (let length = READ_BYTES; ; length *= 2) {
      const bytes = await readExactly(file, position - start, Math.min(length, left));
      const last = bytes.lastIndexOf('\n');
      if (last >= 0)
        return { lines: bytes.toString('utf8', 0, last).split('\n'), next: position + last + 1 };
      if (length >= left) throw new Error('a line has no end');
    }
  }

  /** Deletes the segments that end before this position. */
  async release(position: number): Promise<void> {
    while ((this.#starts[1] ?? Number.POSITIVE_INFINITY) <= position)
      await rm(this.#pathOf(this.#starts.shift() as number), { force: true });
  }

  async close(): Promise<void> {
    await this.#last.catch(() => {});
    await this.#file?.close();
    this.#file = undefined;
  }

  async remove(): Promise<void> {
    await this.close();
    for (const start of this.#starts.splice(0)) await rm(this.#pathOf(start), { force: true });
  }

  get #lastStart(): number {
    return this.#starts.at(-1) ?? 0;
  }

  /** After an error, every call fails with it: a sync that has failed must not be repeated. */
  #inTurn(work: () => Promise<void>): Promise<void> {
    const done = this.#last.then(() => withPathInError(`the spool in ${this.#directory}`, work()));
    this.#last = done;
    return done;
  }

  #pathOf(start: number): string {
    return join(this.#directory, `${String(start).padStart(16, '0')}.spool`);
  }
}
