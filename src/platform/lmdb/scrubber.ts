import { checksum } from './checksum.ts';
import {
  changeDigest,
  covers,
  type Digest,
  type Digests,
  emptyDigest,
  type OnDamage,
} from './digests.ts';
import type { DirectFile } from './direct-file.ts';
import { decodeStub } from './fragments.ts';
import { CHECKSUM_BYTES, DIGESTS, RECORDS } from './options.ts';
import * as format from './page-format.ts';
import { type FileHead, HEAD_BYTES, PAGE_BYTES } from './page-format.ts';
import { findLeafIndex, type LeafPlace, leaves, namedTree, type PageAt } from './tree-reader.ts';

export interface ScrubberOptions {
  readonly file: DirectFile;
  readonly digests: Digests;
  readonly onDamage: OnDamage;
  /** Whether the thread has other work. */
  readonly isAwaited: () => boolean;
}

export interface ScrubStep {
  /** How much was read from the disk, and how long that took. */
  readonly bytes: number;
  readonly ms: number;
  readonly records: number;
  /** The key from which another process can continue the pass. Undefined: the pass has ended. */
  readonly position: Uint8Array | undefined;
}

const MDB_CORRUPTED = -30796;
/** A commit may have to wait this long, so that a pass also ends while the thread is never idle. */
const STEP_MS_MIN = 2;
const VALUE_SLOT = 0;
const FIRST_KEY = Uint8Array.of(0);

interface Pass {
  tree: 'free' | 'digests' | 'records';
  /** The last key of that tree that was checked. */
  last: Uint8Array | undefined;
  /** Each commit adds to the end of the free pages. The pass ends with those of this transaction, so that it does end. */
  readonly lastFree: Buffer;
  /** The records and digests below this key have been compared. */
  from: Uint8Array;
  /** The records up to `last` that have its prefix. */
  found: Digest | undefined;
}

/**
 * The scrubber reads every page that is in use from the disk, in the order of the keys. It checks that LMDB can use the page, that
 * searches lead to its records, and that these agree with their checksums and digests (digests.ts).
 *
 * It holds no transaction between steps, since that would keep LMDB from using free pages again. A digest may cover more records than
 * a step reads, so commits also update the sum of those that have been read already.
 */
export class Scrubber {
  readonly #options: ScrubberOptions;
  #pass: Pass | undefined;
  /** `found` before the transaction in progress changed it. */
  #unchanged: Digest | undefined;
  // These belong to the step in progress.
  #newest: FileHead | undefined;
  #began = 0;
  #bytes = 0;
  #records = 0;

  constructor(options: ScrubberOptions) {
    this.#options = options;
  }

  /**
   * Reads about `bytesMax` bytes, or fewer if the thread is awaited. It must be called between transactions, with the newest head. A new pass
   * begins with the records from `from` on. Damage in a page ends the pass, and throws an error with LMDB's code for it.
   */
  step(head: FileHead, from: Uint8Array, bytesMax: number): ScrubStep {
    this.#began = performance.now();
    this.#newest = head;
    const now = this.#pass ?? begin(from, head);
    // An error ends the pass.
    this.#pass = undefined;
    this.#bytes = 0;
    this.#records = 0;
    while (this.#walk(now, head, bytesMax)) {
      if (now.tree === 'records') {
        this.#options.digests.compareBelow(undefined, now.from, now.found);
        return this.#report(undefined);
      }
      now.tree = now.tree === 'free' ? 'digests' : 'records';
      now.last = undefined;
    }
    this.#pass = now;
    return this.#report(now.from);
  }

  /** Must be called within a transaction when the checksum of a record changes. */
  count(key: Uint8Array, old: number | undefined, now: number | undefined): void {
    if (!this.#pass?.found || !this.#pass.last || !covers(this.#pass.found, key)) return;
    if (Buffer.compare(key, this.#pass.last) > 0) return;
    this.#unchanged ??= { ...this.#pass.found };
    changeDigest(this.#pass.found, old, now);
  }

  /** Must be called at the end of each transaction. */
  end(isCommitted: boolean): void {
    if (this.#pass && this.#unchanged && !isCommitted) this.#pass.found = this.#unchanged;
    this.#unchanged = undefined;
  }

  #report(position: Uint8Array | undefined): ScrubStep {
    return {
      bytes: this.#bytes,
      ms: performance.now() - this.#began,
      records: this.#records,
      position,
    };
  }

  #readPages(slot: number, number: number, length: number, kind: number, of: string): Buffer {
    const rounded = Math.ceil(length / PAGE_BYTES) * PAGE_BYTES;
    let pages: Buffer;
    try {
      pages = this.#options.file.read(slot, number * PAGE_BYTES, rounded);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EIO') throw error;
      throw damaged(`page ${number}, of ${of}, cannot be read (EIO)`);
    }
    this.#bytes += rounded;
    if (pages.length < length) throw damaged(`page ${number}, of ${of}, is missing`);
    if (format.kindOf(pages, number, this.#newest as FileHead) === kind) return pages;
    throw damaged(`page ${number}, of ${of}, is not the one that was written there`);
  }

  readonly #pageAt: PageAt = (number, level, { depth }) => {
    const kind = level === depth ? format.LEAF : format.BRANCH;
    return this.#readPages(level, number, PAGE_BYTES, kind, `a tree of ${depth} levels`);
  };

  #valueAt(leaf: Buffer, i: number, { fullBytes }: FileHead): Buffer {
    const number = format.overflow(leaf, i);
    if (number === undefined) return format.value(leaf, i);
    const end = HEAD_BYTES + format.valueBytes(leaf, i);
    if (number * PAGE_BYTES + end > fullBytes) throw damaged(`page ${number} begins no value`);
    const pages = this.#readPages(VALUE_SLOT, number, end, format.OVERFLOW, 'a value');
    return pages.subarray(HEAD_BYTES, end);
  }

  #checkRecord(now: Pass, key: Buffer, value: Buffer): void {
    if (!now.found || !covers(now.found, key)) {
      const next = emptyDigest(key);
      this.#options.digests.compareBelow(next.prefix, now.from, now.found);
      now.found = next;
      now.from = next.prefix;
    }
    const length = value.length - CHECKSUM_BYTES;
    const stored = length < 0 ? 0 : value.readUInt32BE(length);
    const isOrdinary =
      length >= 0 && stored === checksum(checksum(0, key, 0, key.length), value, 0, length);
    if (!isOrdinary && !decodeStub(key, value)) {
      this.#options.onDamage(key, `a record of ${value.length} bytes fails its checksum`, true);
    }
    changeDigest(now.found, undefined, stored);
    this.#records++;
  }

  /** Continues in the present tree. Returns whether its end was reached. */
  #walk(now: Pass, head: FileHead, bytesMax: number): boolean {
    const { last } = now;
    const hasNumbers = now.tree === 'free';
    const { name } = now.tree === 'records' ? RECORDS : DIGESTS;
    const tree = hasNumbers ? head.free : namedTree(this.#pageAt, head.main, name);
    let start = last ?? (now.tree === 'records' ? now.from : undefined);
    let checked: Buffer | undefined;
    const pauses = (): boolean => {
      const yields = this.#options.isAwaited() && performance.now() - this.#began >= STEP_MS_MIN;
      if (!checked || (this.#bytes < bytesMax && !yields)) return false;
      now.last = Uint8Array.from(checked);
      return true;
    };
    for (const place of leaves(this.#pageAt, tree, { start, hasNumbers })) {
      const leaf = this.#pageAt(place.number, tree.depth, tree);
      const count = format.count(leaf);
      let i = start ? findLeafIndex(leaf, start, hasNumbers) : 0;
      if (start && last && i < count && format.compare(leaf, i, last, hasNumbers) === 0) i++;
      start = undefined;
      checked = undefined;
      for (; i < count; i++) {
        if (hasNumbers && format.compare(leaf, i, now.lastFree, true) > 0) return true;
        const before = this.#bytes;
        checked = format.key(leaf, i);
        const value = this.#valueAt(leaf, i, head);
        if (!hasNumbers && !isInPlace(leaf, i, place)) {
          this.#options.onDamage(checked, 'the tree does not lead to this record');
        }
        if (now.tree === 'records') this.#checkRecord(now, checked, value);
        if (this.#bytes > before && pauses()) return false;
      }
      if (pauses()) return false;
    }
    return true;
  }
}

/** A damaged branch misleads searches, but not a walk from leaf to leaf. */
function isInPlace(leaf: Buffer, i: number, { low, high }: LeafPlace): boolean {
  return (
    (!low || format.compare(leaf, i, low) >= 0) && (!high || format.compare(leaf, i, high) < 0)
  );
}

function begin(from: Uint8Array, { transaction }: FileHead): Pass {
  const lastFree = Buffer.alloc(8);
  lastFree.writeBigUInt64LE(transaction);
  const first = from.length > 0 ? from : FIRST_KEY;
  return { tree: 'free', last: undefined, lastFree, from: first, found: undefined };
}

function damaged(text: string): Error {
  return Object.assign(new Error(text), { code: MDB_CORRUPTED });
}
