import type { RecordPlace } from './format.ts';
import { RecordTable } from './record-table.ts';
import type { LogHardState, LogPosition } from './types.ts';

/** The part of a segment that is still needed. */
interface Usage {
  records: number;
  /** The full size of these records, in bytes. */
  bytes: number;
}

/** The records of one replica in one segment. */
interface Share {
  readonly segment: number;
  readonly usage: Usage;
  records: number;
  /** None of them has an entry after this one. */
  last: number;
}

/**
 * The durable log of every replica, with the position of each record. It must see the records in the order in which they become
 * durable. The running log and recovery use it in the same way.
 */
export class LiveIndex {
  readonly #replicas = new Map<number, LiveReplica>();
  readonly #usage = new Map<number, Usage>();

  replicas(): IterableIterator<[number, LiveReplica]> {
    return this.#replicas.entries();
  }

  get size(): number {
    return this.#replicas.size;
  }

  get(replica: number): LiveReplica | undefined {
    return this.#replicas.get(replica);
  }

  ensure(replica: number): LiveReplica {
    return this.#replicas.getOrInsertComputed(replica, () => new LiveReplica(this.#usage));
  }

  remove(replica: number): void {
    this.#replicas.get(replica)?.reset({ index: 0, term: 0 });
    this.#replicas.delete(replica);
  }

  clear(): void {
    this.#replicas.clear();
    this.#usage.clear();
  }

  /** Whether a segment has entries that are still needed. */
  holds(segment: number): boolean {
    return this.#usage.has(segment);
  }

  /** The size of the records in the segment that are still needed, in bytes. */
  bytesIn(segment: number): number {
    return this.#usage.get(segment)?.bytes ?? 0;
  }

  /** Returns the replicas that need entries in the segment. */
  pinning(segment: number): number[] {
    const pinning: number[] = [];
    for (const [replica, live] of this.#replicas) if (live.isIn(segment)) pinning.push(replica);
    return pinning;
  }
}

export class LiveReplica {
  hardState: LogHardState = { term: 0, vote: 0, commit: 0 };
  compacted: LogPosition = { index: 0, term: 0 };
  /** The index of the last entry, or that of `compacted` if there are no entries. */
  last = 0;
  readonly records = new RecordTable();
  readonly #usage: Map<number, Usage>;
  readonly #segments = new Map<number, Share>();
  /** The share of the last record that was added, which the next one nearly always shares. */
  #share: Share | undefined;

  constructor(usage: Map<number, Usage>) {
    this.#usage = usage;
  }

  termAt(index: number): number | undefined {
    const row = this.records.locate(index);
    const isThere = row < this.records.size && this.records.first(row) <= index;
    return isThere ? this.records.term(row) : undefined;
  }

  /** The full size of its records, in bytes. */
  get bytes(): number {
    let bytes = 0;
    for (let row = 0; row < this.records.size; row++) bytes += this.records.length(row);
    return bytes;
  }

  isIn(segment: number): boolean {
    return this.#segments.has(segment);
  }

  /** Adds entries that have become durable. They replace all entries from `first` on. */
  append(first: number, count: number, term: number, place: RecordPlace): void {
    this.#truncate(first);
    this.#insert(this.records.size, first, count, term, place);
    this.last = first + count - 1;
  }

  /** Changes the position of entries that were written again in a newer segment, whether or not the older record is still there. */
  carry(first: number, count: number, term: number, place: RecordPlace): void {
    const last = first + count - 1;
    if (last <= this.compacted.index) return;
    const row = this.records.locate(first);
    while (row < this.records.size && this.records.first(row) <= last) this.#remove(row);
    this.#insert(row, first, count, term, place);
  }

  reset(position: LogPosition): void {
    this.#truncate(0);
    this.compacted = position;
    this.last = position.index;
  }

  /** Removes the entries up to this position. Does nothing if the log was trimmed that far already. */
  trim(position: LogPosition): void {
    const { index } = position;
    if (index <= this.compacted.index) return;
    this.compacted = position;
    this.last = Math.max(this.last, index);
    const { records } = this;
    while (records.size > 0 && records.last(0) <= index) this.#remove(0);
    if (records.size > 0 && records.first(0) <= index) {
      records.shrink(0, index + 1, records.last(0));
    }
  }

  /** Returns the first entry of each term. */
  termStarts(): LogPosition[] {
    const starts: LogPosition[] = [];
    for (let row = 0; row < this.records.size; row++) {
      const term = this.records.term(row);
      if (starts.at(-1)?.term !== term) starts.push({ index: this.records.first(row), term });
    }
    return starts;
  }

  /** Returns an index up to which a trim frees all segments before this one. Returns 0 if the replica needs none of them. */
  lastBefore(segment: number): number {
    let last = 0;
    for (const share of this.#segments.values()) {
      if (share.segment < segment) last = Math.max(last, share.last);
    }
    return last;
  }

  /** Returns the first entry after `compacted` that is in no record. Returns undefined if none is missing. */
  missing(): number | undefined {
    let next = this.compacted.index + 1;
    for (let row = 0; row < this.records.size; row++) {
      if (this.records.first(row) !== next) return next;
      next = this.records.last(row) + 1;
    }
    return next === this.last + 1 ? undefined : next;
  }

  #truncate(first: number): void {
    const { records } = this;
    if (records.size === 0 || records.last(records.size - 1) < first) return;
    for (const share of this.#segments.values()) share.last = Math.min(share.last, first - 1);
    while (records.size > 0 && records.first(records.size - 1) >= first) {
      this.#remove(records.size - 1);
    }
    const newest = records.size - 1;
    if (newest >= 0 && records.last(newest) >= first) {
      records.shrink(newest, records.first(newest), first - 1);
    }
  }

  #insert(row: number, first: number, count: number, term: number, place: RecordPlace): void {
    this.records.insert(row, first, count, term, place);
    const { segment, length } = place;
    if (this.#share?.segment !== segment) this.#share = this.#shareOf(segment);
    const share = this.#share;
    share.records++;
    share.last = Math.max(share.last, first + count - 1);
    share.usage.records++;
    share.usage.bytes += length;
  }

  #shareOf(segment: number): Share {
    const usage = this.#usage.get(segment) ?? { records: 0, bytes: 0 };
    const share = this.#segments.get(segment) ?? { segment, usage, records: 0, last: 0 };
    this.#usage.set(segment, usage);
    this.#segments.set(segment, share);
    return share;
  }

  #remove(row: number): void {
    const segment = this.records.segment(row);
    const length = this.records.length(row);
    this.records.remove(row);
    const share = this.#segments.get(segment) as Share;
    if (--share.records === 0) {
      this.#segments.delete(segment);
      this.#share = undefined;
    }
    const { usage } = share;
    usage.bytes -= length;
    if (--usage.records === 0) this.#usage.delete(segment);
  }
}
