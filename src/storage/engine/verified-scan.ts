import { type Cursor, DelegatingCursor, type LentRecord } from './cursor.ts';
import type { Range, Reader, StateRange } from './engine.ts';
import { DIGEST_PREFIX_BYTES } from './limits.ts';
import { isHidden, visibleParts } from './range-tombstones.ts';
import { SPACE_BYTES } from './space.ts';
import type { SpaceSnapshot } from './space-snapshot.ts';

export type Rest = Partial<Pick<StateRange, 'from' | 'deletedMax'>>;

/** Without `to`, a part reaches the end of the space. */
interface Part {
  readonly from: Uint8Array;
  readonly to: Uint8Array | undefined;
}

export interface ScanSource {
  /** The ranges of the view's range tombstones, in order. */
  readonly hidden: readonly Range[];
  /** See `EngineSnapshot.verified`. */
  verified(from: Uint8Array, to: Uint8Array | undefined): Reader;
  /** Merges the reader with the view's memtables. `isRenewed`: the scan continues after a renewal of the engine's snapshot. */
  open(
    reader: Reader,
    range: Part & { readonly deletedMax: number },
    isRenewed: boolean,
    onClose: (passed: number) => void,
  ): Cursor;
}

const FIRST = new Uint8Array(0);

/**
 * One pass through all keys of a view, which ends only if the engine has lost no record (E13). It skips the ranges of tombstones that have
 * digests of their own. The records of the others are read for their digests, and count as deleted keys.
 */
export class VerifiedScan {
  readonly #source: ScanSource;
  readonly #parts: Iterator<Part, undefined>;
  readonly #filtered: readonly Range[];
  #part: Part | undefined;
  #reader: Reader | undefined;

  constructor(source: ScanSource) {
    const { hidden } = source;
    const hasDigests = ({ from }: Range) => from.length <= DIGEST_PREFIX_BYTES - SPACE_BYTES;
    const whole = { from: FIRST, to: undefined };
    this.#source = source;
    this.#filtered = hidden.filter((range) => !hasDigests(range));
    this.#parts =
      hidden.length > 0 ? visibleParts(hidden.filter(hasDigests), whole) : [whole].values();
    this.#part = this.#parts.next().value;
  }

  /** Begins the pass, or continues it after a pause. With `space`, the engine's snapshot is renewed as the cursor goes. */
  cursor({ from, deletedMax: limit = Infinity }: Rest, space?: SpaceSnapshot): Cursor {
    let deletedMax = limit;
    const open = (first: Uint8Array, to: Uint8Array | undefined, isRenewed: boolean) => {
      this.#reader ??= this.#source.verified(first, to);
      const range = { from: first, to, deletedMax };
      return this.#source.open(this.#reader, range, isRenewed, (passed) => {
        deletedMax -= passed;
      });
    };
    let current = this.#part && open(from ?? this.#part.from, this.#part.to, false);
    const lend = (): LentRecord | undefined => {
      while (current && this.#part) {
        space?.saveBeforeImages();
        const record = current.lend();
        const renewAt = record && space?.onRecord(record);
        if (renewAt) {
          current.close();
          space?.renew();
          this.#reader = undefined;
          current = open(renewAt, this.#part.to, true);
        } else if (record) {
          if (this.#filtered.length === 0 || !isHidden(this.#filtered, record.key())) return record;
          if (--deletedMax <= 0) pauseAt(record.key());
        } else if (current.pausedAt) {
          pauseAt(current.pausedAt);
        } else {
          this.#part = this.#parts.next().value;
          this.#reader = undefined;
          current = this.#part && open(this.#part.from, this.#part.to, false);
        }
      }
      return undefined;
    };
    const close = () => {
      current?.close();
      current = undefined;
    };
    const pauseAt = (key: Uint8Array) => {
      cursor.pausedAt = key;
      close();
    };
    const cursor: Cursor = new DelegatingCursor(lend, close);
    return cursor;
  }
}
