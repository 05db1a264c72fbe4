import type { checksum } from './checksum.ts';
import type { Digest, Digests } from './digests.ts';
import type { DirectFile } from './direct-file.ts';
import type { FileHead, PageFormat, Tree } from './page-format.ts';
import type { LeafPlace, treeReader } from './tree-reader.ts';

export interface ScrubberOptions {
  readonly file: DirectFile;
  readonly format: PageFormat;
  readonly readerOf: typeof treeReader;
  readonly head: () => FileHead;
  /** The names of the two databases. */
  readonly names: { readonly records: string; readonly digests: string };
  readonly digests: Digests;
  readonly checksumOf: typeof checksum;
  readonly checksumBytes: number;
  readonly onDamage: (key: Uint8Array, reason: string) => void;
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

export interface Scrubber {
  /**
   * Reads about `bytesMax` bytes, or fewer if the thread is awaited. It must be called between transactions. A new pass begins with the
   * records from `from` on. Damage in a page ends the pass, and throws an error with LMDB's code for it.
   */
  step(from: Uint8Array, bytesMax: number): ScrubStep;
  /** Must be called within a transaction when the checksum of a record changes. */
  count(key: Uint8Array, old: number | undefined, now: number | undefined): void;
  /** Must be called at the end of each transaction. */
  end(isCommitted: boolean): void;
}

/**
 * The scrubber reads every page that is in use from the disk, in the order of the keys. It checks that LMDB can use the page, that
 * searches lead to its records, and that these agree with their checksums and digests (digests.ts).
 *
 * It holds no transaction between steps, since that would keep LMDB from using free pages again. A digest may cover more records than
 * a step reads, so commits also update the sum of those that have been read already.
 *
 * This runs in the writer thread, so that it must not refer to anything outside.
 */
export function openScrubber(options: ScrubberOptions): Scrubber {
  const { file, format, digests, checksumOf, checksumBytes, onDamage, isAwaited } = options;
  const { pageBytes, headBytes } = format;
  const MDB_CORRUPTED = -30796;
  /** A commit may have to wait so long, so that a pass also ends while the thread is never idle. */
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
  let pass: Pass | undefined;
  /** `found` before the transaction in progress changed it. */
  let unchanged: Digest | undefined;
  let newest: FileHead;
  let began = 0;
  let bytes = 0;
  let records = 0;

  const damaged = (text: string) => Object.assign(new Error(text), { code: MDB_CORRUPTED });

  const readPages = (slot: number, number: number, length: number, kind: number, of: string) => {
    const rounded = Math.ceil(length / pageBytes) * pageBytes;
    let pages: Buffer;
    try {
      pages = file.read(slot, number * pageBytes, rounded);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EIO') throw error;
      throw damaged(`page ${number}, of ${of}, cannot be read (EIO)`);
    }
    bytes += rounded;
    if (pages.length < length) throw damaged(`page ${number}, of ${of}, is missing`);
    if (format.kindOf(pages, number, newest) === kind) return pages;
    throw damaged(`page ${number}, of ${of}, is not the one that was written there`);
  };

  const pageAt = (number: number, level: number, { depth }: Tree): Buffer => {
    const kind = level === depth ? format.LEAF : format.BRANCH;
    return readPages(level, number, pageBytes, kind, `a tree of ${depth} levels`);
  };
  const reader = options.readerOf(format, pageAt);

  const valueAt = (leaf: Buffer, i: number, { fullBytes }: FileHead): Buffer => {
    const number = format.overflow(leaf, i);
    if (number === undefined) return format.value(leaf, i);
    const end = headBytes + format.valueBytes(leaf, i);
    if (number * pageBytes + end > fullBytes) throw damaged(`page ${number} begins no value`);
    return readPages(VALUE_SLOT, number, end, format.OVERFLOW, 'a value').subarray(headBytes, end);
  };

  const checkRecord = (now: Pass, key: Buffer, value: Buffer): void => {
    if (!now.found || !digests.covers(now.found, key)) {
      const next = digests.empty(key);
      digests.compareBelow(next.prefix, now.from, now.found);
      now.found = next;
      now.from = next.prefix;
    }
    const length = value.length - checksumBytes;
    const stored = length < 0 ? 0 : value.readUInt32BE(length);
    if (length < 0 || stored !== checksumOf(checksumOf(0, key, 0, key.length), value, 0, length)) {
      onDamage(key, `a record of ${value.length} bytes fails its checksum`);
    }
    digests.change(now.found, undefined, stored);
    records++;
  };

  /** A damaged branch misleads searches, but not a walk from leaf to leaf. */
  const isInPlace = (leaf: Buffer, i: number, { low, high }: LeafPlace): boolean =>
    (!low || format.compare(leaf, i, low) >= 0) && (!high || format.compare(leaf, i, high) < 0);

  /** Continues in the present tree. Returns whether its end was reached. */
  const walk = (now: Pass, head: FileHead, bytesMax: number): boolean => {
    const { last } = now;
    const hasNumbers = now.tree === 'free';
    const tree = now.tree === 'free' ? head.free : reader.named(head.main, options.names[now.tree]);
    let start = last ?? (now.tree === 'records' ? now.from : undefined);
    let checked: Buffer | undefined;
    const pauses = (): boolean => {
      const yields = isAwaited() && performance.now() - began >= STEP_MS_MIN;
      if (!checked || (bytes < bytesMax && !yields)) return false;
      now.last = Uint8Array.from(checked);
      return true;
    };
    for (const place of reader.leaves(tree, { start, hasNumbers })) {
      const leaf = pageAt(place.number, tree.depth, tree);
      const count = format.count(leaf);
      let i = start ? reader.indexOf(leaf, start, hasNumbers) : 0;
      if (start && last && i < count && format.compare(leaf, i, last, hasNumbers) === 0) i++;
      start = undefined;
      checked = undefined;
      for (; i < count; i++) {
        if (hasNumbers && format.compare(leaf, i, now.lastFree, true) > 0) return true;
        const before = bytes;
        checked = format.key(leaf, i);
        const value = valueAt(leaf, i, head);
        if (!hasNumbers && !isInPlace(leaf, i, place)) {
          onDamage(checked, 'the tree does not lead to this record');
        }
        if (now.tree === 'records') checkRecord(now, checked, value);
        if (bytes > before && pauses()) return false;
      }
      if (pauses()) return false;
    }
    return true;
  };

  const begin = (from: Uint8Array, { transaction }: FileHead): Pass => {
    const lastFree = Buffer.alloc(8);
    lastFree.writeBigUInt64LE(transaction);
    const first = from.length > 0 ? from : FIRST_KEY;
    return { tree: 'free', last: undefined, lastFree, from: first, found: undefined };
  };

  return {
    step: (from, bytesMax) => {
      began = performance.now();
      const head = options.head();
      newest = head;
      const now = pass ?? begin(from, head);
      // An error ends the pass.
      pass = undefined;
      bytes = 0;
      records = 0;
      while (walk(now, head, bytesMax)) {
        if (now.tree === 'records') {
          digests.compareBelow(undefined, now.from, now.found);
          return { bytes, ms: performance.now() - began, records, position: undefined };
        }
        now.tree = now.tree === 'free' ? 'digests' : 'records';
        now.last = undefined;
      }
      pass = now;
      return { bytes, ms: performance.now() - began, records, position: now.from };
    },
    count: (key, old, now) => {
      if (!pass?.found || !pass.last || !digests.covers(pass.found, key)) return;
      if (Buffer.compare(key, pass.last) > 0) return;
      unchanged ??= { ...pass.found };
      digests.change(pass.found, old, now);
    },
    end: (isCommitted) => {
      if (pass && unchanged && !isCommitted) pass.found = unchanged;
      unchanged = undefined;
    },
  };
}
