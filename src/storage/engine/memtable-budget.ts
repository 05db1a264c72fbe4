import { InvariantError } from '../../base/invariant/index.ts';

/**
 * While applying pauses, at most this fraction of the reserve may wait to be applied, since the effects of the entries must fit into
 * the rest.
 */
const WAITING_DIVISOR = 4;
/** The rest of the memtables is for the entries in flight, and for quiet tables (Q1). */
export const NEARLY_FULL = 3 / 4;

/**
 * Limits the size of the memtables of all replicas of a node together, in bytes (S4).
 *
 * Usually, applying pauses at `limit` until a flush is complete. If the disk is full, no flush succeeds for a long time. Committed
 * entries must still be applied, since consistent reads would fail otherwise (L4). Therefore, there is a reserve from the flush
 * that finds the disk full to the one that finds free space again:
 *
 * - Leaders accept no new proposals (`mayPropose`), except those that free space, which count like the entries of followers.
 * - Followers do not know what their leaders have accepted, and the leader's disk may have free space. They accept entries until half of
 *   the reserve is used (`mayAppend`). The effects of these entries fit into the other half.
 * - Applying pauses at `limit + reserve`. Memtables can exceed this only by the effects of the last entry, and once for each
 *   replica by what a flush adds to its memtable (the state machine's data in memory).
 *
 * A leader may accept proposals before it knows that the disk is full. Their effects fit as long as they do not exceed `reserve`. A
 * slow flush does not change this: while applying pauses at `limit`, at most a quarter of the reserve may wait in entries, and a
 * put changes at most twice as many bytes as its entry has. The reserve can be too small only for hundreds of simultaneous updates
 * that are much smaller than their items of 400 KB. Then consistent reads are sent to other replicas until there is free space.
 */
export class MemtableBudget {
  readonly #limit: number;
  readonly #reserve: number;
  #bytes = 0;
  #liveBytes = 0;
  #waitingBytes = 0;
  #beforeImageBytes = 0;
  /** The states whose last flush found the disk full. */
  readonly #withoutRoom = new Set<object>();

  constructor(limit: number, reserve: number) {
    this.#limit = limit;
    this.#reserve = reserve;
  }

  /** The part of the memtables that flushes would store, in bytes. */
  get liveBytes(): number {
    return this.#liveBytes;
  }

  /** The size of all entries that wait to be applied. */
  get waitingBytes(): number {
    return this.#waitingBytes;
  }

  /** Adds the bytes by which the memtables have grown. The numbers are negative if they have shrunk. */
  grew(bytes: number, liveBytes: number): void {
    this.#bytes += bytes;
    this.#liveBytes += liveBytes;
    if (this.#bytes < 0) throw belowZero('memtables', this.#bytes, bytes);
    if (this.#liveBytes < 0) throw belowZero('live values', this.#liveBytes, liveBytes);
  }

  /** Adds the size of entries that wait to be applied. The number is negative when they have been applied. */
  waits(bytes: number): void {
    this.#waitingBytes += bytes;
    if (this.#waitingBytes < 0) throw belowZero('entries to apply', this.#waitingBytes, bytes);
  }

  /** Adds the size of before-images (`SpaceSnapshot`). The number is negative when they have been dropped. */
  saved(bytes: number): void {
    this.#beforeImageBytes += bytes;
    if (this.#beforeImageBytes < 0) throw belowZero('before-images', this.#beforeImageBytes, bytes);
  }

  /** Those of all snapshots together may take half as much memory as the memtables, in addition to them. */
  get hasRoomForBeforeImages(): boolean {
    return 2 * this.#beforeImageBytes < this.#limit;
  }

  /** Records whether the last flush of a replica's state found free space on the disk. */
  found(state: object, hasRoom: boolean): void {
    if (hasRoom) this.#withoutRoom.delete(state);
    else this.#withoutRoom.add(state);
  }

  /** Whether it is time to flush. After a crash, the content of the memtables is applied again, and a flush takes time. */
  get isFilling(): boolean {
    return 8 * this.#bytes >= 3 * this.#limit;
  }

  /** How urgent a flush is, from 0 at three eighths of the limit to 1 at five eighths. */
  get pressure(): number {
    return Math.min(1, Math.max(0, (8 * this.#bytes) / this.#limit - 3) / 2);
  }

  /** Whether flushes fall behind, so that applying will pause unless fewer writes are admitted. */
  get isNearlyFull(): boolean {
    return !this.isDiskFull && this.#bytes >= NEARLY_FULL * this.#limit;
  }

  /** Whether applying must pause. */
  get isFull(): boolean {
    return this.#bytes >= (this.isDiskFull ? this.#limit + this.#reserve : this.#limit);
  }

  /** Whether the last flush of some replica found the disk full. */
  get isDiskFull(): boolean {
    return this.#withoutRoom.size > 0;
  }

  /** Whether leaders may accept proposals. */
  get mayPropose(): boolean {
    return !this.isDiskFull;
  }

  /** Whether followers may accept entries. */
  get mayAppend(): boolean {
    return !this.isDiskFull || this.#bytes < this.#limit + this.#reserve / 2;
  }

  /** Whether the unapplied entries have reached the limit that holds while applying is paused. */
  get isBacklogFull(): boolean {
    return WAITING_DIVISOR * this.#waitingBytes >= this.#reserve;
  }
}

function belowZero(of: string, sum: number, change: number): Error {
  return new InvariantError(`${of} of all replicas take ${sum} bytes after a change by ${change}`);
}
