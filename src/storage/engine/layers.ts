import { compareBytes, readU32 } from '../../base/bytes/index.ts';
import { InvariantError } from '../../base/invariant/index.ts';
import type { Cursor } from './cursor.ts';
import type { Engine, Range, Reader, StateRange } from './engine.ts';
import { type Memtable, NOW } from './memtable.ts';
import { MergedCursor } from './merged-cursor.ts';
import type { Prefetcher } from './prefetcher.ts';
import { isHidden, visibleRange } from './range-tombstones.ts';
import { inSpace, spacePrefix } from './space.ts';
import { SpaceCursor } from './space-cursor.ts';
import type { SpaceSnapshot } from './space-snapshot.ts';
import { type Rest, VerifiedScan } from './verified-scan.ts';
import type { WorkCounter } from './work.ts';

/** Few records are shorter than this, including their keys. */
const RECORD_BYTES_MIN = 16;

/** The layers of a replica's state at one moment. Reads search the memtables and the engine in this order. */
export interface Layers {
  readonly active: Memtable;
  readonly frozen: Memtable | undefined;
  readonly engine: Engine;
  /** The key prefix of the replica's space in the engine. */
  readonly prefix: Uint8Array;
  /** The ranges of the range tombstones, in order. */
  readonly hidden: readonly Range[];
  readonly work: WorkCounter;
  readonly prefetcher: Prefetcher;
}

/**
 * The state after one applied entry, which does not change any more. It must be closed soon, since it keeps memory and pages of the
 * disk in use.
 */
export interface ReplicaView extends Reader {
  readonly appliedIndex: number;
  readonly appliedTerm: number;
  /** Returns everything in the order of the keys. The end is reached only if the engine has lost no record (E13). */
  all(): Cursor;
  /**
   * Like `all`, for a read that may take minutes. If the cursor has paused, a call with the key after `pausedAt` returns the rest. The
   * view releases the pages of the disk as it goes, and cannot be read otherwise afterwards.
   */
  consume(rest?: Rest): Cursor;
  /** Prefetches about `bytes` bytes, starting at a key (E12). Returns undefined if there is nothing to wait for. */
  prefetch(from: Uint8Array, bytes: number): Promise<void> | undefined;
  close(): void;
}

/** Reads the current state. `onClose` gets the number of deleted keys that were skipped. */
export function openCursor(
  layers: Layers,
  range: StateRange,
  onClose: (passed: number) => void,
): Cursor {
  if (layers.hidden.length === 0) return presentRange(layers, range, onClose);
  return visibleRange(layers.hidden, range, (part) => presentRange(layers, part, onClose));
}

function presentRange(
  layers: Layers,
  range: StateRange,
  onClose: (passed: number) => void,
): Cursor {
  const tables = retainMemtables(layers, NOW);
  return mergedRange(layers, tables, layers.engine, range, (passed) => {
    onClose(passed);
    for (const { table } of tables) table.release();
  });
}

/** The view owns `space`. */
export function openView(
  layers: Layers,
  space: SpaceSnapshot,
  appliedIndex: number,
  appliedTerm: number,
): ReplicaView {
  const { active, prefix } = layers;
  const epoch = active.pin();
  const memtables = retainMemtables(layers, epoch);
  const tables = (): TableAt[] => [...memtables, space.beforeImages];
  const hidden = [...layers.hidden];
  let open = true;
  let isConsumed = false;
  const check = (continues = false) => {
    if (!open) throw new InvariantError('the view is closed');
    if (isConsumed && !continues) throw new InvariantError('the view has been consumed');
  };
  const scanOf = () =>
    new VerifiedScan({
      hidden,
      verified: (from, to) =>
        space.reader.verified({
          from: inSpace(prefix, from),
          to: to ? inSpace(prefix, to) : endOf(prefix),
        }),
      open: (reader, range, isRenewed, onClose) =>
        mergedRange(layers, isRenewed ? tablesFrom(range.from) : tables(), reader, range, onClose),
    });
  let consumed: VerifiedScan | undefined;
  /** The view's next key in the active memtable. It is remembered, since a search for it passes all keys that were added later. */
  let nextActive: Uint8Array | undefined = new Uint8Array(0);
  const tablesFrom = (from: Uint8Array): TableAt[] => {
    if (nextActive && compareBytes(nextActive, from) < 0)
      nextActive = active.cursor(from, undefined, false, epoch).head?.key();
    const older = tables().slice(1);
    return nextActive ? [{ table: active, epoch, from: nextActive }, ...older] : older;
  };
  return {
    appliedIndex,
    appliedTerm,
    get: (key) => {
      check();
      if (hidden.length > 0 && isHidden(hidden, key)) return undefined;
      for (const { table, epoch } of tables()) {
        const value = table.get(key, epoch);
        if (value !== undefined) return value ?? undefined;
      }
      return space.reader.get(inSpace(prefix, key));
    },
    range: (range) => {
      check();
      const read = (part: StateRange) =>
        mergedRange(layers, tables(), space.reader, part, () => {});
      return hidden.length === 0 ? read(range) : visibleRange(hidden, range, read);
    },
    all: () => {
      check();
      return scanOf().cursor({});
    },
    consume: (rest = {}) => {
      check(rest.from !== undefined);
      isConsumed = true;
      consumed ??= scanOf();
      return consumed.cursor(rest, space);
    },
    // This follows the present tree. The pages that a flush has replaced since the view was made were in memory for that.
    prefetch: (from, bytes) => {
      const keys = Math.ceil(bytes / RECORD_BYTES_MIN);
      return layers.prefetcher.forJob({
        from: inSpace(prefix, from),
        to: endOf(prefix),
        keys,
        bytes,
      });
    },
    close: () => {
      if (!open) return;
      open = false;
      active.unpin(epoch);
      for (const { table } of memtables) table.release();
      space.close();
    },
  };
}

function endOf(prefix: Uint8Array): Uint8Array {
  return spacePrefix(readU32(prefix, 0) + 1);
}

interface TableAt {
  readonly table: Memtable;
  readonly epoch: number;
  /** An ascending range has no key of this table below this one. */
  readonly from?: Uint8Array;
}

function retainMemtables({ active, frozen }: Layers, epoch: number): readonly TableAt[] {
  const tables = [{ table: active, epoch }];
  if (frozen) tables.push({ table: frozen, epoch: NOW });
  for (const { table } of tables) table.retain();
  return tables;
}

function mergedRange(
  { prefix, work, engine: { poisonsBuffers } }: Layers,
  tables: readonly TableAt[],
  reader: Reader,
  range: Partial<Omit<StateRange, 'to'>> & { readonly to?: Uint8Array | undefined },
  onClose: (passed: number) => void,
): Cursor {
  const { from, to, reverse = false, keysOnly = false, deletedMax = Infinity } = range;
  const cursors = tables.map((at) => at.table.cursor(at.from ?? from, to, reverse, at.epoch));
  const engine = new SpaceCursor(reader, {
    from: from ? inSpace(prefix, from) : prefix,
    to: to ? inSpace(prefix, to) : endOf(prefix),
    reverse,
    keysOnly,
  });
  return new MergedCursor(cursors, engine, {
    reverse,
    keysOnly,
    deletedMax,
    work,
    poisonsBuffers,
    onClose,
  });
}
