import { readU32 } from '../../base/bytes/index.ts';
import type { Engine } from '../../storage/engine/index.ts';
import { unlessDamaged } from '../invariants/inspect.ts';
import type { Machine } from '../machine.ts';
import type { World } from '../world.ts';

// This reads the engines by the layout in docs/internals/on-disk.md, since the replicas hide these records.
const ITEM = 0x01;
const TOMBSTONE_TABLES = 2 ** 30;
const IMAGE_TABLES = 2 ** 31;

/** Names the nodes that still store records of a table that their group has dropped (K7, E14). */
export function undeleted({ machines }: World): string[] {
  return machines.flatMap(({ name, node, engine }) => {
    const held = [...(node?.replicas.allData() ?? [])];
    if (!node || held.some(({ replica }) => replica.quarantined)) return [];
    const dropped = new Set(held.flatMap(({ machine }) => machine.dropped));
    if (dropped.size === 0) return [];
    const isLeft = ({ space, table }: StoredTable) => {
      const replica = held.find(({ replica }) => replica.state.space === space);
      return replica?.machine.dropped.includes(table);
    };
    const left = unlessDamaged(() => tablesIn(engine))?.find(isLeft);
    if (left) return `${name} stores records of the dropped table ${left.table}`;
    const isDeleting = held.some(({ replica }) => replica.state.hiddenRecords > 0);
    return isDeleting ? `${name} has range tombstones` : [];
  });
}

/**
 * Must be called when a node begins a compaction. The result must be called when that is done, and names a table that a group had dropped
 * before, on whichever node, and of which this node still stores records (E16).
 */
export function unerased(
  { machines }: World,
  { name, node, engine }: Machine,
): () => string | undefined {
  const doomed = [...(node?.replicas.allData() ?? [])].map(({ replica }) => ({
    replica,
    space: replica.state.space,
    tables: machines.flatMap(
      (other) => other.node?.replicas.data(replica.group)?.machine.dropped ?? [],
    ),
  }));
  const isDoomed = (stored: StoredTable) =>
    doomed.some(
      ({ replica, space, tables }) =>
        !replica.isClosed && space === stored.space && tables.includes(stored.table),
    );
  return () => {
    const left = unlessDamaged(() => tablesIn(engine))?.find(isDoomed);
    return left && `${name} is compacted, and stores records of the dropped table ${left.table}`;
  };
}

interface StoredTable {
  readonly space: number;
  readonly table: number;
}

/** Reads one key of each table in each space. */
function tablesIn(engine: Engine): StoredTable[] {
  const found: StoredTable[] = [];
  for (let from = keyOf(1, 0); ; ) {
    const cursor = engine.range({ from, to: keyOf(2 ** 32 - 1, 0), keysOnly: true });
    const key = cursor.next()?.key;
    cursor.close();
    if (!key) return found;
    const space = readU32(key, 0);
    const table = key[4] === ITEM ? readU32(key, 5) : IMAGE_TABLES;
    if (table < IMAGE_TABLES) found.push({ space, table: table % TOMBSTONE_TABLES });
    from = table < IMAGE_TABLES ? keyOf(space, table + 1) : keyOf(space + 1, 0);
  }
}

function keyOf(space: number, table: number): Uint8Array {
  const key = new Uint8Array(9).fill(ITEM);
  const view = new DataView(key.buffer);
  view.setUint32(0, space);
  view.setUint32(5, table);
  return key;
}
