import { broken } from './invariant.ts';
import type { Entry, Index, LogPosition, Term } from './types.ts';

/**
 * The size that is added for each entry to that of its data, in bytes, so that the number of empty entries is limited as well. V8
 * needs about 150 bytes for the object of an entry and the view of its data.
 */
export const ENTRY_OVERHEAD_BYTES = 128;

export function entryBytes(entry: Entry): number {
  return entry.data.length + ENTRY_OVERHEAD_BYTES;
}

// Replaces compacted entries in the array until it is cut, so that their memory is released at once.
const COMPACTED: Entry = { index: 0, term: 0, kind: 'empty', data: new Uint8Array(0) };

// The array is trimmed when at least this many slots before the first entry are free and they make up half of it. This keeps the
// amortized cost per entry constant.
const FREE_SLOTS_MIN = 8;

/** Describes the entries that are not in memory but can be read back from the disk. */
export interface StoredLog {
  /** The position of the last entry that is no longer on the disk. */
  readonly compacted: LogPosition;
  /** The first entry of each term after `compacted`. */
  readonly terms: readonly LogPosition[];
}

/**
 * The part of a log that is in memory, with the indexes that mark how far its entries have been processed. For entries that are only
 * on the disk, it knows the terms.
 *
 *     stored ≤ compacted ≤ applied ≤ taken ≤ commit ≤ lastIndex      taken: returned by a ready to be applied
 *     durable ≤ written ≤ lastIndex                         written: returned by a ready to be made durable
 *
 * `commit` may exceed `durable`, since a majority without this replica may have the entries. `written` and `durable` fall when a
 * conflict truncates the log. Apart from that, all marks only rise.
 */
export class RaftLog {
  #entries: Entry[];
  #head = 0;
  #lastIndex: Index;
  #lastTerm: Term;
  #compacted: LogPosition;
  #stored: LogPosition;
  /** The first entry of each term in (stored, compacted]. */
  #terms: LogPosition[];
  #commit: Index;
  #applied: Index;
  #taken: Index;
  #written: Index;
  #durable: Index;
  /** The data of the entries up to here has been copied by `pack`. */
  #packed: Index = 0;
  #bytes = 0;
  #uncommittedBytes = 0;

  /** `entries` must be durable and must follow `compacted` without a gap. Throws if they are inconsistent with the marks. */
  constructor(
    compacted: LogPosition,
    entries: readonly Entry[],
    commit: Index,
    applied: Index,
    stored: StoredLog = { compacted, terms: [] },
  ) {
    this.#compacted = compacted;
    this.#stored = stored.compacted;
    this.#terms = stored.terms.filter(({ index }) => index <= compacted.index);
    if (this.#storedTermAt(compacted.index) !== compacted.term) {
      throw broken('what is stored does not reach what is in memory', {
        stored: stored.compacted.index,
        compacted: compacted.index,
        term: compacted.term,
      });
    }
    this.#entries = [];
    this.#lastIndex = compacted.index;
    this.#lastTerm = compacted.term;
    this.#commit = Math.max(commit, applied, compacted.index);
    this.#applied = applied;
    this.#taken = applied;
    this.append(entries);
    this.#written = this.lastIndex;
    this.#durable = this.lastIndex;
    if (applied < compacted.index || this.#commit > this.lastIndex) {
      throw broken('the log does not reach the state', {
        compacted: compacted.index,
        applied,
        commit,
        lastIndex: this.lastIndex,
      });
    }
  }

  /** The position of the last entry that is no longer in memory, or {0, 0} if all are. */
  get compacted(): LogPosition {
    return this.#compacted;
  }

  /** The position of the last entry that cannot be read back from the disk either. */
  get stored(): LogPosition {
    return this.#stored;
  }

  get firstIndex(): Index {
    return this.#compacted.index + 1;
  }

  get lastIndex(): Index {
    return this.#lastIndex;
  }

  get lastTerm(): Term {
    return this.#lastTerm;
  }

  get commit(): Index {
    return this.#commit;
  }

  get applied(): Index {
    return this.#applied;
  }

  get taken(): Index {
    return this.#taken;
  }

  get written(): Index {
    return this.#written;
  }

  /** Every entry up to here is durable, either in the log on disk or in an installed snapshot. */
  get durable(): Index {
    return this.#durable;
  }

  /** The size of all entries in memory, in bytes, each with {@link ENTRY_OVERHEAD_BYTES}. */
  get bytes(): number {
    return this.#bytes;
  }

  /** The size of the entries above `commit`, in bytes, with the same overhead. */
  get uncommittedBytes(): number {
    return this.#uncommittedBytes;
  }

  /** The term of an entry; undefined outside [stored.index, lastIndex]. */
  termAt(index: Index): Term | undefined {
    if (index >= this.#lastIndex) return index === this.#lastIndex ? this.#lastTerm : undefined;
    const offset = index - this.#compacted.index;
    if (offset === 0) return this.#compacted.term;
    if (offset < 0) return this.#storedTermAt(index);
    return this.#entries[this.#head + offset - 1]?.term;
  }

  #storedTermAt(index: Index): Term | undefined {
    if (index <= this.#stored.index) {
      return index === this.#stored.index ? this.#stored.term : undefined;
    }
    return this.#terms.findLast((start) => start.index <= index)?.term;
  }

  /** Returns the entries of [from, to), which must be in memory. */
  slice(from: Index, to: Index): readonly Entry[] {
    if (from < this.firstIndex || to > this.lastIndex + 1 || from > to) {
      throw broken('slice outside the log', {
        from,
        to,
        firstIndex: this.firstIndex,
        lastIndex: this.lastIndex,
      });
    }
    const offset = this.#head - this.firstIndex;
    if (to === from + 1) return [this.#entries[offset + from] as Entry];
    return this.#entries.slice(offset + from, offset + to);
  }

  /**
   * Returns the exclusive end of the longest run of entries from `from` on that has at most `bytesMax` bytes. It has at least one
   * entry.
   */
  endOfRun(from: Index, bytesMax: number): { readonly to: Index; readonly bytes: number } {
    const offset = this.#head - this.firstIndex;
    const last = this.lastIndex;
    let to = from;
    let bytes = 0;
    while (to <= last) {
      const size = entryBytes(this.#entries[offset + to] as Entry);
      if (bytes + size > bytesMax && to > from) break;
      bytes += size;
      to++;
    }
    return { to, bytes };
  }

  /** Whether a log that ends at the given position has every entry of this log that may be committed (Raft paper §5.4.1). */
  isUpToDate(lastIndex: Index, lastTerm: Term): boolean {
    return lastTerm > this.lastTerm || (lastTerm === this.lastTerm && lastIndex >= this.lastIndex);
  }

  /**
   * Returns the last position at or before `index` whose term is at most `term`. Another log that has `term` at or before `index`
   * may agree with this one up to there. Since terms never fall along a log, whole terms are skipped at once (R4). The result is
   * never before the first entry that can be read back.
   */
  lastPositionWithin(index: Index, term: Term): LogPosition {
    let low = this.#stored.index;
    let high = Math.max(low, Math.min(index, this.lastIndex));
    while (low < high) {
      const middle = low + Math.ceil((high - low) / 2);
      if ((this.termAt(middle) as Term) <= term) low = middle;
      else high = middle - 1;
    }
    return { index: low, term: this.termAt(low) as Term };
  }

  /** Appends entries. They must follow the last one without a gap, and their terms must not fall. */
  append(entries: readonly Entry[]): void {
    for (const entry of entries) {
      const { index, term } = entry;
      if (index !== this.#lastIndex + 1 || term < this.#lastTerm) {
        throw broken('entry does not follow the log', {
          index,
          term,
          expectedIndex: this.#lastIndex + 1,
          lastTerm: this.#lastTerm,
        });
      }
      this.#lastIndex = index;
      this.#lastTerm = term;
      this.#entries.push(entry);
      const bytes = entryBytes(entry);
      this.#bytes += bytes;
      if (index > this.#commit) this.#uncommittedBytes += bytes;
    }
  }

  /**
   * Removes `index` and everything after it, which another leader has overwritten. Throws if a committed entry would be removed
   * (R2).
   */
  truncateFrom(index: Index): void {
    if (index <= this.#commit) {
      throw broken('a committed entry would be overwritten', { index, commit: this.#commit });
    }
    const keep = this.#head + index - this.firstIndex;
    for (let i = keep; i < this.#entries.length; i++) {
      const bytes = entryBytes(this.#entries[i] as Entry);
      this.#bytes -= bytes;
      this.#uncommittedBytes -= bytes;
    }
    this.#lastTerm = this.termAt(index - 1) as Term;
    this.#lastIndex = index - 1;
    this.#entries.length = keep;
    this.#written = Math.min(this.#written, index - 1);
    this.#durable = Math.min(this.#durable, index - 1);
  }

  /** Raises the commit index. Returns false if it was already that high. */
  commitTo(index: Index): boolean {
    if (index <= this.#commit) return false;
    if (index > this.lastIndex) {
      throw broken('commit beyond the log: were acknowledged entries lost from this disk?', {
        commit: index,
        lastIndex: this.lastIndex,
      });
    }
    const offset = this.#head - this.firstIndex;
    for (let i = this.#commit + 1; i <= index; i++) {
      this.#uncommittedBytes -= entryBytes(this.#entries[offset + i] as Entry);
    }
    this.#commit = index;
    return true;
  }

  takeUnwritten(): readonly Entry[] {
    const entries = this.slice(this.#written + 1, this.lastIndex + 1);
    this.#written = this.lastIndex;
    return entries;
  }

  takeCommitted(): readonly Entry[] {
    const entries = this.slice(this.#taken + 1, this.#commit + 1);
    this.#taken = this.#commit;
    return entries;
  }

  durableTo(index: Index): boolean {
    if (index <= this.#durable) return false;
    if (index > this.#written) {
      throw broken('durable beyond what was written', { index, written: this.#written });
    }
    this.#durable = index;
    return true;
  }

  appliedTo(index: Index): void {
    if (index < this.#applied || index > this.#taken) {
      throw broken('applied out of range', { index, applied: this.#applied, taken: this.#taken });
    }
    this.#applied = index;
  }

  /** Forgets all entries up to `index` permanently. Throws if one of them is not applied. */
  compactTo(index: Index): void {
    if (index <= this.#stored.index) return;
    this.#drop(index);
    this.#stored = { index, term: this.termAt(index) as Term };
    const isInMemory = index >= this.#compacted.index;
    const first = this.#terms.findLastIndex((start) => start.index <= index + 1);
    this.#terms = isInMemory ? [] : this.#terms.slice(first);
  }

  /**
   * Removes the entries up to `index` from memory. They can be read back from the disk. Throws if one of them is not applied or not
   * durable.
   */
  evictTo(index: Index): void {
    if (index > this.#durable) throw broken('eviction', { index, durable: this.#durable });
    this.#drop(index);
  }

  /** Copies the data of the newly applied and durable entries into one buffer, unless it has a buffer of its own. */
  pack(): void {
    const from = Math.max(this.#packed + 1, this.firstIndex);
    const last = Math.min(this.#applied, this.#durable);
    if (from > last) return;
    const entries = this.slice(from, last + 1).filter(
      ({ data }) => data.length < data.buffer.byteLength,
    );
    const buffer = new Uint8Array(entries.reduce((sum, { data }) => sum + data.length, 0));
    const offset = this.#head - this.firstIndex;
    let start = 0;
    for (const { index, term, kind, data } of entries) {
      buffer.set(data, start);
      const copy = buffer.subarray(start, start + data.length);
      this.#entries[offset + index] = { index, term, kind, data: copy };
      start += data.length;
    }
    this.#packed = last;
  }

  #drop(index: Index): void {
    if (index <= this.#compacted.index) return;
    if (index > this.#applied) {
      throw broken('compaction beyond the applied index', { index, applied: this.#applied });
    }
    const term = this.termAt(index) as Term;
    const head = this.#head + index - this.#compacted.index;
    for (let i = this.#head; i < head; i++) {
      const entry = this.#entries[i] as Entry;
      this.#bytes -= entryBytes(entry);
      this.#entries[i] = COMPACTED;
      if (this.#terms.at(-1)?.term !== entry.term) {
        this.#terms.push({ index: entry.index, term: entry.term });
      }
    }
    this.#head = head;
    if (head >= FREE_SLOTS_MIN && head * 2 >= this.#entries.length) {
      this.#entries = this.#entries.slice(head);
      this.#head = 0;
    }
    this.#compacted = { index, term };
  }

  /**
   * Records that a snapshot that ends at `position` has replaced the state. If the log has the same entry there, the entries after
   * it are kept (G12). Otherwise the whole log is dropped. Returns whether the log on disk must be cleared and continue after
   * `position`. This is also necessary if the entries up to there were never written, since a gap would remain.
   */
  installed(position: LogPosition): boolean {
    const { index, term } = position;
    if (index <= this.#taken) {
      throw broken('snapshot behind the state', { index, taken: this.#taken });
    }
    const agrees = this.termAt(index) === term;
    if (!agrees && index <= this.#commit) {
      throw broken('snapshot contradicts a committed entry', { index, term, commit: this.#commit });
    }
    const reset = !agrees || this.#written < index;
    if (agrees) {
      this.commitTo(index);
    } else {
      this.#entries = [];
      this.#head = 0;
      this.#lastIndex = index;
      this.#lastTerm = term;
      this.#compacted = position;
      this.#stored = position;
      this.#terms = [];
      this.#commit = index;
      this.#bytes = 0;
      this.#uncommittedBytes = 0;
    }
    this.#taken = index;
    this.#applied = index;
    this.#written = reset ? index : this.#written;
    this.#durable = reset ? index : Math.max(this.#durable, index);
    this.compactTo(index);
    return reset;
  }
}
