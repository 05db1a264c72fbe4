import {
  ByteWriter,
  compareBytes,
  equalBytes,
  readU32,
  readU64,
} from '../../../base/bytes/index.ts';
import type { Reader, Write } from '../../../storage/engine/index.ts';
import { removedBefore, removedKey } from '../keys.ts';
import { firstPairIn } from '../pairs.ts';

// Messages with entries for a global index may come late, twice or out of order. Each entry therefore has the version of its item, and
// the index keeps the newest (I2). That alone fails for removals, which leave nothing to compare with: if version 8 removes an entry
// and version 7 arrives afterwards, the entry would be back for good. So a removal leaves a tombstone with its version.
//
// Tombstones cannot stay for ever, and no network bounds the delay of a message. The group enforces such a bound itself. Each message
// names a session time that the group had reached before the sender read the items, and is refused if it is applied more than
// `ENTRY_LIFE_MS` after that time. A message that could revive an entry was read before the removal, so its time is no later than that
// of the tombstone. The message has therefore expired when the tombstone is deleted. A sender that is refused reads the items again.
//
// The key of a tombstone begins with its period, which is the session time divided by `ENTRY_LIFE_MS`. A lookup needs only the present
// period and the one before. All older tombstones lie together at the beginning, where they are deleted without a search.

/**
 * A message with entries for a global index is refused when it is applied this long after its sender asked for the group's session time, in
 * milliseconds.
 */
export const ENTRY_LIFE_MS = 20_000;

/**
 * The maximum number of entries that a command changes. Each log entry deletes as many old records, so that they cannot pile up.
 */
export const ENTRIES_MAX = 512;

/** The entries that were recently removed from global indexes, with the versions of the changes that removed them. */
export class IndexTombstones {
  /** {@link ENTRY_LIFE_MS}, or less in a simulation. */
  readonly #lifeMs: number;
  /** The period of the first record. Undefined: there is none. */
  #first: number | undefined;
  /** All records before this key are deleted. */
  #from = removedBefore(0).from;

  constructor(lifeMs = ENTRY_LIFE_MS) {
    this.#lifeMs = lifeMs;
  }

  /** Whether a message must be refused whose sender knew this session time before it read the items. */
  isExpired(readAfter: number, time: number): boolean {
    return time - readAfter > this.#lifeMs;
  }

  restore(state: Reader): void {
    this.#from = removedBefore(0).from;
    this.#first = undefined;
    const pair = firstPairIn(state, removedBefore(LAST_PERIOD));
    if (pair) this.#first = readU32(pair.key, 1);
  }

  /** The version with which the entry was removed lately. 0: it was not. */
  version(entry: Uint8Array, time: number, state: Reader): number {
    if (this.#first === undefined) return 0;
    const period = this.#periodOf(time);
    let version = 0;
    for (let one = oldestLive(period); one <= period; one++) {
      const value = state.get(removedKey(one, entry));
      if (value) version = Math.max(version, readU64(value, 0));
    }
    return version;
  }

  /** Whether {@link version} may be above 0 for an entry from `first` to `last`, inclusive. This costs as much as asking for a few entries. */
  hasAnyBetween(first: Uint8Array, last: Uint8Array, time: number, state: Reader): boolean {
    if (this.#first === undefined) return false;
    const period = this.#periodOf(time);
    for (let one = oldestLive(period); one <= period; one++) {
      const { to } = removedBefore(one + 1);
      const next = firstPairIn(state, { from: removedKey(one, first), to, keysOnly: true });
      if (next && compareBytes(next.key, removedKey(one, last)) <= 0) return true;
    }
    return false;
  }

  add(entry: Uint8Array, version: number, time: number, writes: Write[]): void {
    const period = this.#periodOf(time);
    writes.push({ key: removedKey(period, entry), value: new ByteWriter(8).u64(version).take() });
    this.#first ??= period;
  }

  /** The prefixes of the records of a table, which an idle group would keep for ever. */
  prefixesOf(table: number, state: Reader): Uint8Array[] {
    const prefixes: Uint8Array[] = [];
    const [id, { to }] = [new ByteWriter(4).u32(table).take(), removedBefore(LAST_PERIOD)];
    for (let from = this.#from; this.#first !== undefined; ) {
      const pair = firstPairIn(state, { from, to, keysOnly: true });
      if (!pair) break;
      const period = readU32(pair.key, 1);
      const prefix = removedKey(period, id);
      const isOfTable = equalBytes(pair.key.subarray(0, prefix.length), prefix);
      if (isOfTable) prefixes.push(prefix.slice());
      from =
        !isOfTable && compareBytes(pair.key, prefix) < 0 ? prefix : removedBefore(period + 1).to;
    }
    return prefixes;
  }

  /** The session time at which the period of the oldest record begins. Undefined: there is no record. */
  oldestTime(state: Reader): number | undefined {
    if (this.#first === undefined) return undefined;
    const pair = firstPairIn(state, {
      ...removedBefore(LAST_PERIOD),
      from: this.#from,
      keysOnly: true,
    });
    return pair && readU32(pair.key, 1) * this.#lifeMs;
  }

  /** Whether an entry with this session time may delete records. */
  hasDue(time: number): boolean {
    return this.#first !== undefined && this.#first < this.#periodOf(time) - 1;
  }

  /** Adds the writes that delete old records. Must be called with each entry of the log, before its command is applied. */
  advance(time: number, state: Reader, writes: Write[]): void {
    if (!this.hasDue(time)) return;
    const end = this.#periodOf(time) - 1;
    const { to } = removedBefore(LAST_PERIOD);
    const cursor = state.range({ from: this.#from, to, keysOnly: true });
    this.#first = undefined;
    for (let left = ENTRIES_MAX, pair = cursor.next(); pair; left--, pair = cursor.next()) {
      const period = readU32(pair.key, 1);
      if (left === 0 || period >= end) {
        this.#first = period;
        break;
      }
      this.#from = pair.key.slice();
      writes.push({ key: this.#from, value: undefined });
    }
    cursor.close();
  }

  #periodOf(time: number): number {
    return Math.floor(time / this.#lifeMs);
  }
}

/** The oldest period whose records can still matter in this one. */
function oldestLive(period: number): number {
  return Math.max(0, period - 1);
}

const LAST_PERIOD = 0xffff_ffff;
