import { ByteWriter, compareBytes, concatBytes, readU64 } from '../../base/bytes/index.ts';
import { invariant } from '../../base/invariant/index.ts';
import { type Cursor, DelegatingCursor } from './cursor.ts';
import { QUIET_MS } from './deleted-keys.ts';
import type { Range, StateRange, Write } from './engine.ts';
import type { Memtable } from './memtable.ts';

/*
 * A range tombstone deletes all keys of a state that have a prefix, by one write:
 *
 *     ff 52 54 · prefix     an estimate of the number of records that are left, u64
 *
 * From then on, reads find neither these keys nor the tombstone, and snapshots have neither. What is still stored of them is therefore no
 * part of the state, and each replica deletes it at its own pace, the tombstone last (E14).
 */
const KIND = Uint8Array.of(0xff, 0x52, 0x54);
export const TOMBSTONE_RANGE = rangeWith(KIND);

/** Deletes all keys with this prefix. None of them may ever be written again, and no such prefix may begin with another one. */
export function rangeTombstone(prefix: Uint8Array, records = 0): Write {
  const value = new ByteWriter(8).u64(Math.max(0, records)).take();
  return { key: concatBytes([KIND, prefix]), value };
}

/** `from` is the prefix. */
export interface RangeTombstone extends Range {
  /** The memtable that has it, until that is flushed. Only then may records be deleted, since a replay of the log would read them again. */
  unflushedIn: Memtable | undefined;
  records: number;
  /** The engine has no record of it below this key. */
  next: Uint8Array;
  /** The steps of deletion since the estimate was stored. */
  steps: number;
  /** Whether a compaction waits for it. It is then deleted before the others. */
  isAwaited?: true;
}

/** The range tombstones of one replica, from the write of each until its last record is deleted. */
export class RangeTombstones {
  /** In the order of their keys. */
  #all: RangeTombstone[] = [];
  #unflushed = 0;
  #unflushedSince: number | undefined;
  #needFlush = false;

  get all(): readonly RangeTombstone[] {
    return this.#all;
  }

  get hasFlushed(): boolean {
    return this.#all.length > this.#unflushed;
  }

  /** Whether a tombstone has waited for a flush long enough. Several deletions in a row share one. */
  get needFlush(): boolean {
    return this.#needFlush;
  }

  /** `now` is in milliseconds. */
  tick(now: number): void {
    if (this.#unflushed === 0) return;
    this.#unflushedSince ??= now;
    this.#needFlush = now - this.#unflushedSince >= QUIET_MS;
  }

  /** Must be called with each write to the state. */
  note({ key, value }: Write, table: Memtable): void {
    if (!value) return;
    if (key[0] === KIND[0] && covers(TOMBSTONE_RANGE, key)) this.add({ key, value }, table);
    else if (this.#all.length > 0)
      invariant(!isHidden(this.#all, key), '[E14] a key below a range tombstone is written');
  }

  add({ key, value }: { key: Uint8Array; value: Uint8Array }, unflushedIn?: Memtable): void {
    const range = rangeWith(key.slice(KIND.length));
    const at = firstEndingAfter(this.#all, range.from);
    const overlaps = compareBytes(this.#all[at]?.from ?? KIND, range.to) < 0;
    invariant(!overlaps, '[E14] range tombstones overlap');
    const records = readU64(value, 0);
    this.#all.splice(at, 0, { ...range, unflushedIn, records, next: range.from, steps: 0 });
    if (unflushedIn) this.#unflushed++;
  }

  onFlushed(table: Memtable): void {
    if (this.#unflushed === 0) return;
    for (const tombstone of this.#all) {
      if (tombstone.unflushedIn !== table) continue;
      tombstone.unflushedIn = undefined;
      this.#unflushed--;
    }
    this.#unflushedSince = undefined;
    this.#needFlush = false;
  }

  /** The engine has neither these tombstones nor their records any more. */
  remove(gone: readonly RangeTombstone[]): void {
    this.#all = this.#all.filter((tombstone) => !gone.includes(tombstone));
  }
}

/** An estimate of the records that are left. It is 0 only if there is no tombstone. */
export function recordsBelow(tombstones: readonly RangeTombstone[]): number {
  return tombstones.reduce((sum, { records }) => sum + records, 0) || tombstones.length;
}

/** Whether reads skip this key. `hidden` has the ranges of the tombstones, in order. */
export function isHidden(hidden: readonly Range[], key: Uint8Array): boolean {
  return covers(hidden[firstEndingAfter(hidden, key)] ?? TOMBSTONE_RANGE, key);
}

/** The parts of a range that are not hidden, in ascending order. Without `to`, the range has no end. */
export function* visibleParts<End extends Uint8Array | undefined>(
  hidden: readonly Range[],
  { from: start, to }: { readonly from: Uint8Array; readonly to: End },
): Generator<{ readonly from: Uint8Array; readonly to: End | Uint8Array }, undefined> {
  const isBeforeEnd = (key: Uint8Array) => !to || compareBytes(key, to) < 0;
  let from = start;
  for (let at = firstEndingAfter(hidden, from); at <= hidden.length; at++) {
    const next = hidden[at] ?? TOMBSTONE_RANGE;
    if (!isBeforeEnd(next.from)) break;
    if (compareBytes(from, next.from) < 0) yield { from, to: next.from };
    if (compareBytes(from, next.to) < 0) from = next.to;
  }
  if (isBeforeEnd(from)) yield { from, to };
  return undefined;
}

/** Reads the visible parts of a range one after the other, each with a cursor of `open`. */
export function visibleRange(
  hidden: readonly Range[],
  range: StateRange,
  open: (part: StateRange) => Cursor,
): Cursor {
  const parts = Array.from(visibleParts(hidden, range), (part) => ({ ...range, ...part }));
  if (!range.reverse) parts.reverse();
  if (parts.length === 1) return open(parts[0] as StateRange);
  let current: Cursor | undefined;
  const lend = () => {
    for (;;) {
      const record = current?.lend();
      cursor.pausedAt = current?.pausedAt;
      const next = record || cursor.pausedAt ? undefined : parts.pop();
      if (!next) return record;
      current = open(next);
    }
  };
  const cursor: Cursor = new DelegatingCursor(lend, () => {
    parts.length = 0;
    current?.close();
  });
  return cursor;
}

function covers({ from, to }: Range, key: Uint8Array): boolean {
  return compareBytes(from, key) <= 0 && compareBytes(key, to) < 0;
}

function firstEndingAfter(ranges: readonly Range[], key: Uint8Array): number {
  let [low, high] = [0, ranges.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (compareBytes((ranges[middle] as Range).to, key) > 0) high = middle;
    else low = middle + 1;
  }
  return low;
}

/** The range of all keys that have this prefix. */
function rangeWith(prefix: Uint8Array): Range {
  const last = prefix.findLastIndex((byte) => byte < 0xff);
  invariant(last >= 0, 'a range tombstone has no end');
  return {
    from: prefix,
    to: Uint8Array.of(...prefix.subarray(0, last), (prefix[last] as number) + 1),
  };
}
