import { InvariantError } from '../../base/invariant/index.ts';
import { DISK_BOUND_SHARE, DiskSpeed, EXTRA_PER_KEY, extendedLimit } from './slow-disk.ts';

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
 * Applying pauses at the limit until a flush is complete. That is the `usual` one, unless flushes fall behind on a slow disk. Then
 * the `extra` is added (slow-disk.ts). Flushes begin as early as ever.
 *
 * If the disk is full, the limit includes the `extra`, which a leader or an earlier process may have used. Then no flush succeeds for a long
 * time. Committed entries must still be applied, since consistent reads would fail otherwise (L4). Therefore, there is a reserve from the flush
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
  readonly speed = new DiskSpeed();
  readonly #usual: number;
  readonly #extra: number;
  readonly #reserve: number;
  /** It stays set until the memtables fit the usual limit again, so that applying does not pause when the disk turns fast. */
  #isExtended = false;
  #bytes = 0;
  #keys = 0;
  #retainedBytes = 0;
  #liveBytes = 0;
  #waitingBytes = 0;
  #beforeImageBytes = 0;
  /** The states whose last flush found the disk full. */
  readonly #withoutRoom = new Set<object>();

  constructor(usual: number, reserve: number, extra = 0) {
    this.#usual = usual;
    this.#reserve = reserve;
    this.#extra = extra;
  }

  get #limit(): number {
    if (this.isDiskFull) return this.#usual + this.#extra;
    return this.#isExtended ? this.#extendedLimit : this.#usual;
  }

  get #extendedLimit(): number {
    return extendedLimit(this.#usual, this.#extra - this.#retainedBytes, this.#bytes, this.#keys);
  }

  /** Whether flushes can afford to fall behind, since the disk is slow and the memtables can grow for what they hold. */
  get mayFallBehind(): boolean {
    const hasShortValues = this.#bytes < EXTRA_PER_KEY * this.#keys;
    return this.speed.isSlow && hasShortValues && this.#extendedLimit > this.#usual;
  }

  /** The ratio of the present limit to the usual one. */
  get extension(): number {
    return this.#limit / this.#usual;
  }

  /** Whether flushes fall behind because the disk is slow. */
  get isDiskBound(): boolean {
    return this.speed.isSlow && this.extraUsed >= DISK_BOUND_SHARE && !this.isDiskFull;
  }

  /** How much of the extra memory is used, from 0 to 1. */
  get extraUsed(): number {
    const used = this.#bytes / NEARLY_FULL - this.#usual;
    return used <= 0 ? 0 : Math.min(1, used / (this.#limit - this.#usual));
  }

  /** The part of the memtables that flushes would store, in bytes. */
  get liveBytes(): number {
    return this.#liveBytes;
  }

  /** The size of all entries that wait to be applied. */
  get waitingBytes(): number {
    return this.#waitingBytes;
  }

  /** Adds the bytes and keys by which the memtables have grown. The numbers are negative if they have shrunk. */
  grew(bytes: number, liveBytes: number, keys: number): void {
    this.#bytes += bytes;
    this.#keys += keys;
    this.#liveBytes += liveBytes;
    if (this.#bytes < 0) throw belowZero('memtables', this.#bytes, bytes);
    if (this.#liveBytes < 0) throw belowZero('live values', this.#liveBytes, liveBytes);
    if (this.#isExtended || this.speed.isSlow) this.extend();
  }

  /** Adds the extra memory if the memtables need it. A start does this for its replay and a flush that it resumes, before it knows the disk. */
  extend(): void {
    this.#isExtended = this.#bytes >= NEARLY_FULL * this.#usual;
  }

  /** Adds the size of flushed memtables that only views keep in memory. They take from the extra memory. */
  retained(bytes: number): void {
    this.#retainedBytes += bytes;
    if (this.#retainedBytes < 0) throw belowZero('views', this.#retainedBytes, bytes);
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
    return 2 * this.#beforeImageBytes < this.#usual;
  }

  /** Records whether the last flush of a replica's state found free space on the disk. */
  found(state: object, hasRoom: boolean): void {
    if (hasRoom) this.#withoutRoom.delete(state);
    else this.#withoutRoom.add(state);
  }

  /** Whether it is time to flush. After a crash, the content of the memtables is applied again, and a flush takes time. */
  get isFilling(): boolean {
    return 8 * this.#bytes >= 3 * this.#usual;
  }

  /** How urgent a flush is, from 0 at three eighths of the usual limit to 1 at five eighths. */
  get pressure(): number {
    return Math.min(1, Math.max(0, (8 * this.#bytes) / this.#usual - 3) / 2);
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
