import { openSync, readSync } from 'node:fs';
import { performance } from 'node:perf_hooks';
import type { LookupFile } from './key-lookups.ts';
import { type NowaitRead, nowaitRead } from './nowait-read.ts';
import { RECORDS } from './options.ts';
import { BRANCH, head, isKind, LEAF, META_BYTES, PAGE_BYTES, type Tree } from './page-format.ts';
import type { RangeFile } from './range-fetches.ts';
import { namedTree, type PageAt } from './tree-reader.ts';

/** A read from the page cache takes a few microseconds. */
const SLOW_MS = 0.04;
/** A range that has taken this long is shared with other threads. */
const READ_BUDGET_MS = 0.5;
const VALUE_BYTES = 128 * 1024;

/** LMDB's file, as a reader thread reads its pages. It measures the reads that may wait. */
export class TimedFile implements LookupFile, RangeFile {
  readonly #fd: number;
  readonly #nowait: NowaitRead | undefined;
  /** Whether a read that does not wait starts the disk. */
  readonly hasNowait: boolean;
  readonly #scratch = Buffer.allocUnsafeSlow(VALUE_BYTES);
  /** The page that was read last on each level. The upper ones are the same for many jobs, and so is the leaf for keys that come in order. */
  readonly #levels: { number: number; readonly page: Buffer }[] = [];
  #reads = 0;
  /** The number of the slow reads since `beginTiming`, and the time of all reads. */
  slowReads = 0;
  readMs = 0;

  /** See `nowaitRead` for `koffi`. */
  constructor(path: string, koffi: string | undefined) {
    this.#fd = openSync(path, 'r');
    this.#nowait = nowaitRead(koffi, this.#fd);
    this.hasNowait = this.#nowait !== undefined;
  }

  beginTiming(): void {
    this.#reads = 0;
    this.slowReads = 0;
    this.readMs = 0;
  }

  isMostlySlow(): boolean {
    return 8 * this.slowReads > this.#reads;
  }

  isSlow(): boolean {
    return this.readMs >= READ_BUDGET_MS && this.isMostlySlow();
  }

  /** Returns the tree of the records as of the newest commit, and forgets the pages of the older one. */
  newestTree(): Tree {
    for (const held of this.#levels) if (held) held.number = -1;
    this.#read(this.#scratch, PAGE_BYTES + META_BYTES, 0, true);
    const { main } = head(this.#scratch, this.#scratch.subarray(PAGE_BYTES));
    return namedTree(this.pageAt, main, RECORDS.name);
  }

  /** Must be called before a pause, in which the leaf that was read last may leave the page cache. */
  forgetLeaf({ depth }: Tree): void {
    const held = this.#levels[depth];
    if (held) held.number = -1;
  }

  readonly pageAt: PageAt = (number, level, tree) => this.page(number, level, tree, true) as Buffer;

  page(number: number, level: number, { depth }: Tree, waits: boolean): Buffer | undefined {
    this.#levels[level] ??= { number: -1, page: Buffer.allocUnsafeSlow(PAGE_BYTES) };
    const held = this.#levels[level];
    if (held.number === number) return held.page;
    held.number = -1;
    if (!this.#read(held.page, PAGE_BYTES, number * PAGE_BYTES, waits)) return undefined;
    if (!isKind(held.page, level < depth ? BRANCH : LEAF)) {
      throw new RangeError('the page has been used again');
    }
    held.number = number;
    return held.page;
  }

  pages(from: number, to: number, waits: boolean): number {
    const count = Math.min(to - from, VALUE_BYTES / PAGE_BYTES);
    return this.#read(this.#scratch, count * PAGE_BYTES, from * PAGE_BYTES, waits) ? count : 0;
  }

  #read(into: Buffer, length: number, position: number, waits: boolean): boolean {
    if (!waits) return this.#nowait?.(into, length, position) ?? false;
    const began = performance.now();
    if (readSync(this.#fd, into, 0, length, position) === 0) throw new RangeError('no such page');
    const ms = performance.now() - began;
    this.readMs += ms;
    this.#reads++;
    if (ms > SLOW_MS * Math.ceil(length / PAGE_BYTES)) this.slowReads++;
    return true;
  }
}
