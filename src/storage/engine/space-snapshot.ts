import { afterKey, compareBytes, equalBytes } from '../../base/bytes/index.ts';
import type { ChunkPool } from './arena.ts';
import type { LentRecord } from './cursor.ts';
import type { Engine, EngineSnapshot, ReplacedReader } from './engine.ts';
import { DIGEST_PREFIX_BYTES } from './limits.ts';
import { Memtable } from './memtable.ts';
import type { MemtableBudget } from './memtable-budget.ts';
import { inSpace, SPACE_BYTES } from './space.ts';

// A snapshot for a follower must show one moment of a replica, although it may take minutes to send and the replica keeps flushing. One
// snapshot of the engine, which is a read transaction of LMDB, would give exactly that. But while it is open, no page that any replica
// frees is used again, and the file grows with every write of the node.
//
// The sender goes through the keys only once, in their order, so that it needs the old state only ahead of its position. It therefore
// renews the engine's snapshot again and again. If this replica has flushed in between, the flushed memtable tells which keys have
// changed. Before the next renewal, the old values of those that are still unread are saved in memory. These are the before-images, and
// they take precedence over the engine.
//
// For example, the reader is at the key `m` when a flush changes `c` and `t`, and creates `x`. It has passed `c`, for which nothing is
// saved. The old value of `t` is saved, and so is the fact that `x` did not exist. If a later flush changes `t` again, the first image
// stays.
//
// If the before-images take too much memory, or the next flush begins before they are saved, the reader keeps its present snapshot of
// the engine to the end. That costs space on the disk, but the result is the same.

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
 * The space of one replica as it was at one moment, for a reader that goes through all keys once.
 *
 * Invariant: ahead of the reader, the engine's snapshot differs from that moment only in keys that have a before-image, or that were in
 * a memtable then.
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
