import { afterKey, compareBytes, equalBytes } from '../../base/bytes/index.ts';
import type { ChunkPool } from './arena.ts';
import type { LentRecord } from './cursor.ts';
import type { Engine, EngineSnapshot, ReplacedReader } from './engine.ts';
import { DIGEST_PREFIX_BYTES } from './limits.ts';
import { Memtable } from './memtable.ts';
import type { MemtableBudget } from './memtable-budget.ts';
import { inSpace, SPACE_BYTES } from './space.ts';

/** A key counts as this many bytes, since small records take longer for their size. */
const KEY_BYTES = 256;

export interface SpaceSnapshotOptions {
  readonly engine: Engine;
  readonly chunks: ChunkPool;
  readonly budget: MemtableBudget;
  readonly prefix: Uint8Array;
  readonly hashSeed: number;
  /** Each time the reader has come this far, as many bytes of before-images are saved, or the engine's snapshot is renewed. */
  readonly stepBytes: number;
  readonly onClose: () => void;
}

/** A flushed memtable whose before-images have yet to be saved. */
interface FlushedMemtable {
  readonly table: Memtable;
  /** The engine before this flush. */
  readonly before: EngineSnapshot;
  replaced: ReplacedReader;
  isDurable: boolean;
  /** Those below this key are saved, or not needed. */
  from: Uint8Array;
}

/**
 * The space of one replica as it was at one moment. While a snapshot of the engine is open, no page that any replica frees is used again,
 * and the file grows. For a reader that goes through all keys once, the engine's snapshot is therefore renewed again and again.
 * Before a renewal, it saves the old values of unread keys that a flush of this replica has changed. These are the before-images.
 *
 * Invariant: ahead of the reader, the engine's snapshot differs from that moment only in keys that have a before-image, or that were
 * in a memtable then. If the before-images take too much memory or cannot keep up with the flushes, it is not renewed any more.
 */
export class SpaceSnapshot {
  /** A tombstone stands for a key that did not exist. */
  readonly #beforeImages: Memtable;
  /** Before-images are read only after the next renewal, when they have been verified. */
  #epoch: number;
  readonly #options: SpaceSnapshotOptions;
  #reader: EngineSnapshot;
  #flushed: FlushedMemtable | undefined;
  #isRenewable = true;
  /** The prefix of the digest that the reader is in. */
  #position: Uint8Array = new Uint8Array(0);
  #readBytes = 0;

  constructor(options: SpaceSnapshotOptions) {
    this.#options = options;
    this.#reader = options.engine.snapshot();
    this.#beforeImages = new Memtable(options.hashSeed, options.chunks);
    this.#epoch = this.#beforeImages.pin();
  }

  /** They take precedence over {@link reader}. */
  get beforeImages(): { readonly table: Memtable; readonly epoch: number } {
    return { table: this.#beforeImages, epoch: this.#epoch };
  }

  get reader(): EngineSnapshot {
    return this.#reader;
  }

  /** Must be called before a flush changes the space. */
  onFreeze(table: Memtable): void {
    if (this.#flushed) this.stopRenewing();
    if (!this.#isRenewable) return;
    const before = this.#options.engine.snapshot();
    const replaced = before.replaced();
    table.retain();
    this.#flushed = { table, before, replaced, isDurable: false, from: this.#position };
  }

  onFlushed(table: Memtable): void {
    if (this.#flushed?.table === table) this.#flushed.isDurable = true;
  }

  /** Must be called before anything but a flush changes the space. */
  stopRenewing(): void {
    this.#isRenewable = false;
    this.#dropFlushed();
  }

  /**
   * Saves some before-images if that is due, which ends all loans. It waits for the end of the flush, since that has brought the old
   * pages into memory (E12).
   */
  saveBeforeImages(): void {
    const { prefix, budget, stepBytes } = this.#options;
    const flushed = this.#flushed;
    if (!flushed?.isDurable || this.#readBytes < stepBytes) return;
    this.#readBytes = 0;
    if (compareBytes(flushed.from, this.#position) < 0) {
      // The reader has passed the digest that was being saved.
      flushed.from = this.#position;
      flushed.replaced = flushed.before.replaced();
    }
    const cursor = flushed.table.cursor(flushed.from, undefined, false);
    for (let left = stepBytes; cursor.head && left > 0; cursor.advance()) {
      const key = cursor.head.key();
      flushed.from = afterKey(key);
      const value = flushed.replaced.get(inSpace(prefix, key));
      left -= KEY_BYTES + (value?.length ?? 0);
      if (this.#beforeImages.knows(key)) continue;
      const { bytes } = this.#beforeImages;
      this.#beforeImages.put(key, value);
      budget.saved(this.#beforeImages.bytes - bytes);
    }
    if (!cursor.head) {
      flushed.replaced.end();
      this.#dropFlushed();
    }
    if (!budget.hasRoomForBeforeImages) this.stopRenewing();
  }

  /**
   * Must be called with each record that the reader finds. Returns a key if the engine's snapshot should be renewed now. The reader
   * must then drop the record, close its cursor, call `renew`, and continue at that key. It lies between two digests, since each of
   * them is verified within one snapshot (E13).
   */
  onRecord({ keys, keyStart, keyEnd, start, end }: LentRecord): Uint8Array | undefined {
    this.#readBytes += KEY_BYTES + end - start;
    const digestEnd = Math.min(keyEnd, keyStart + DIGEST_PREFIX_BYTES - SPACE_BYTES);
    const digest = keys.subarray(keyStart, digestEnd);
    if (equalBytes(digest, this.#position)) return undefined;
    this.#position = Uint8Array.from(digest);
    const isDue = this.#isRenewable && !this.#flushed && this.#readBytes >= this.#options.stepBytes;
    return isDue ? this.#position : undefined;
  }

  renew(): void {
    const old = this.#reader;
    this.#reader = this.#options.engine.snapshot();
    old.close();
    this.#beforeImages.unpin(this.#epoch);
    this.#epoch = this.#beforeImages.pin();
    this.#readBytes = 0;
  }

  close(): void {
    this.stopRenewing();
    this.#options.budget.saved(-this.#beforeImages.bytes);
    this.#beforeImages.release();
    this.#reader.close();
    this.#options.onClose();
  }

  #dropFlushed(): void {
    this.#flushed?.table.release();
    this.#flushed?.before.close();
    this.#flushed = undefined;
  }
}
