import type { ShardSettings } from './settings.ts';

// The tombstones of a global table are stored like items, under another table id.

/**
 * A tombstone remembers the deletion of an item in a global table, until no older change can arrive (U5). It is stored among the items,
 * under the id of its table plus this number, so that moves carry it like an item. Its value is that of an empty item, with its date as the
 * version. A key has both an item and a tombstone only while an expiry is deferred, which the size 1 marks.
 */
export const FIRST_TOMBSTONE_TABLE = 0x4000_0000;

export function tombstoneTable(table: number): number {
  return FIRST_TOMBSTONE_TABLE + table;
}

/** The tables in which a shard may have tombstones: one or none. */
export function tombstoneTables({
  table,
  settings,
}: {
  readonly table: number;
  readonly settings: Pick<ShardSettings, 'replication'>;
}): number[] {
  return settings.replication ? [tombstoneTable(table)] : [];
}
