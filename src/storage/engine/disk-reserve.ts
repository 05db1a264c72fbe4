import { DiskError } from '../../base/ports/index.ts';
import type { Engine } from './engine.ts';
import type { MemtableBudget } from './memtable-budget.ts';

export const DISK_RESERVE_BYTES = 64 * 1024 * 1024;
/** A flush stores its data twice, and pages may be half empty. This many bytes of free space are reserved for each live byte in memtables. */
const ROOM_PER_BYTE = 4;
/** Hysteresis: writes resume only when free space exceeds the reserve by this fraction, so that a node does not flap with each flush. */
export const RESERVE_MARGIN = 1 / 8;

/**
 * Reserves disk space for the work that frees space (L4). A delete frees nothing until it is flushed, together with everything
 * before it. Therefore, writes have to stop while the memtables still fit into the engine, and a reserve is left besides.
 */
export class DiskReserve {
  readonly #engine: Pick<Engine, 'freeSpace'>;
  readonly #memtables: Pick<MemtableBudget, 'liveBytes'>;
  readonly #bytes: number;
  #room = Number.POSITIVE_INFINITY;
  /** Starts as true, so that the margin also applies after a restart. */
  #wasReached = true;
  #isLooking = false;
  /** The bytes that snapshots have claimed since the free space was measured. */
  #claimed = 0;

  /** If `bytes` is 0, nothing is kept, and a full disk is noticed only when it refuses a write. */
  constructor(
    engine: Pick<Engine, 'freeSpace'>,
    memtables: Pick<MemtableBudget, 'liveBytes'>,
    bytes = DISK_RESERVE_BYTES,
  ) {
    this.#engine = engine;
    this.#memtables = memtables;
    this.#bytes = bytes;
  }

  /** Whether only the reserve is left. */
  get isReached(): boolean {
    return this.spareBytes < (this.#wasReached ? RESERVE_MARGIN * this.#bytes : 0);
  }

  /** Whether less than half of the reserve is left. The rest is only for work that is sure to free space. */
  get isHalfUsed(): boolean {
    return this.spareBytes < -this.#bytes / 2;
  }

  /**
   * Whether the reserve is reached, or would soon be if `bytes` more were taken. Memtables should then be flushed early: small ones need
   * less space to be kept for them, and their deletes free space.
   */
  isNear(bytes = 0): boolean {
    return (
      this.spareBytes - bytes <
      ROOM_PER_BYTE * this.#memtables.liveBytes + RESERVE_MARGIN * this.#bytes
    );
  }

  /** Whether memtables claim half of the space that is left, so that a burst of large writes would make the disk count as full for all tables. */
  get isCrowded(): boolean {
    return this.spareBytes < ROOM_PER_BYTE * this.#memtables.liveBytes && !this.isReached;
  }

  /** Measures the free space. Must be called regularly. */
  async look(): Promise<void> {
    if (this.#isLooking || this.#bytes === 0) return;
    this.#isLooking = true;
    await this.#measure();
    this.#isLooking = false;
    this.#wasReached = this.isReached;
  }

  /**
   * Must be called before a part of a snapshot is written, since these fill a disk faster than `look` notices. Rejects with
   * DiskError before the reserve is reached, so that other writes can continue. A snapshot that `makesRoom` may use half of the
   * reserve.
   */
  async claim(bytes: number, makesRoom: boolean): Promise<void> {
    if (this.#bytes === 0) return;
    const lent = makesRoom ? this.#bytes / 2 : 0;
    const fits = () => !this.isNear(ROOM_PER_BYTE * (this.#claimed + bytes) - lent);
    if (!fits() || this.#room === Number.POSITIVE_INFINITY) await this.#measure();
    if (!fits()) throw new DiskError('full', 'only the reserve of the disk is left');
    this.#claimed += bytes;
  }

  async #measure(): Promise<void> {
    const claimed = this.#claimed;
    this.#room = await this.#engine.freeSpace();
    this.#claimed = Math.max(0, this.#claimed - claimed);
  }

  /** The free space beyond the reserve that will be left when the memtables are flushed. It does not swing with each flush as `spareBytes` does. */
  get lastingBytes(): number {
    return this.#room - this.#bytes - this.#memtables.liveBytes;
  }

  /** The free space beyond the reserve and what the memtables need. */
  get spareBytes(): number {
    return this.#room - this.#bytes - ROOM_PER_BYTE * this.#memtables.liveBytes;
  }
}
