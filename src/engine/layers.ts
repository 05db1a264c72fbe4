import { InvariantError } from '../invariant/index.ts';
import type { Cursor, Engine, Reader, StateRange } from './engine.ts';
import { type Memtable, NOW } from './memtable.ts';
import { MergedCursor } from './merged-cursor.ts';
import { inSpace, spacePrefix } from './space.ts';
import { SpaceCursor } from './space-cursor.ts';
import type { Work } from './work.ts';

/** The layers of a replica's state at one moment. Reads search the memtables and the engine in this order. */
export interface Layers {
  readonly active: Memtable;
  readonly frozen: Memtable | undefined;
  readonly engine: Engine;
  /** That of the replica's space in the engine. */
  readonly prefix: Uint8Array;
  readonly work: Work;
}

/**
 * The state after one applied entry, which does not change any more. It must be closed soon, since it keeps memory and pages of the
 * disk in use.
 */
export interface ReplicaView extends Reader {
  readonly appliedIndex: number;
  readonly appliedTerm: number;
  /** Returns everything in the order of the keys, or the rest from a key on. */
  all(rest?: Pick<StateRange, 'from' | 'deletedMax'>): Cursor;
  close(): void;
}

/** Reads the present state. `onClose` gets the number of deleted keys that were passed. */
export function rangeOf(
  layers: Layers,
  range: StateRange,
  onClose: (passed: number) => void,
): Cursor {
  const tables = retained(layers, NOW);
  return mergedRange(layers, tables, layers.engine, range, (passed) => {
    onClose(passed);
    for (const { table } of tables) table.release();
  });
}

export function viewOf(layers: Layers, appliedIndex: number, appliedTerm: number): ReplicaView {
  const { active, engine, prefix } = layers;
  const epoch = active.pin();
  const tables = retained(layers, epoch);
  const snapshot = engine.snapshot();
  let open = true;
  const check = () => {
    if (!open) throw new InvariantError('the view is closed');
  };
  return {
    appliedIndex,
    appliedTerm,
    get: (key) => {
      check();
      for (const { table, epoch } of tables) {
        const value = table.get(key, epoch);
        if (value !== undefined) return value ?? undefined;
      }
      return snapshot.get(inSpace(prefix, key));
    },
    range: (range) => {
      check();
      return mergedRange(layers, tables, snapshot, range, () => {});
    },
    all: (rest) => {
      check();
      return mergedRange(layers, tables, snapshot, rest ?? {}, () => {});
    },
    close: () => {
      if (!open) return;
      open = false;
      active.unpin(epoch);
      for (const { table } of tables) table.release();
      snapshot.close();
    },
  };
}

interface TableAt {
  readonly table: Memtable;
  readonly epoch: number;
}

function retained({ active, frozen }: Layers, epoch: number): readonly TableAt[] {
  const tables = [{ table: active, epoch }];
  if (frozen) tables.push({ table: frozen, epoch: NOW });
  for (const { table } of tables) table.retain();
  return tables;
}

function mergedRange(
  { prefix, work }: Layers,
  tables: readonly TableAt[],
  reader: Reader,
  range: Partial<StateRange>,
  onClose: (passed: number) => void,
): Cursor {
  const { from, to, reverse = false, keysOnly = false, deletedMax = Infinity } = range;
  const cursors = tables.map(({ table, epoch }) => table.cursor(from, to, reverse, epoch));
  const space = new DataView(prefix.buffer, prefix.byteOffset).getUint32(0);
  const engine = new SpaceCursor(reader, {
    from: from ? inSpace(prefix, from) : prefix,
    to: to ? inSpace(prefix, to) : spacePrefix(space + 1),
    reverse,
    keysOnly,
  });
  return new MergedCursor(cursors, engine, { reverse, keysOnly, deletedMax, work, onClose });
}
