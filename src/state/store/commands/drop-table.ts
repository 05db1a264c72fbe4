import { rangeTombstone, type Write } from '../../../storage/engine/index.ts';
import { entriesPrefix } from '../expiry/entries.ts';
import type { GroupState } from '../group-state.ts';
import { changesPrefix, shardKey, tablePrefix } from '../keys.ts';
import type { Shard } from '../shards/shards.ts';
import { tombstoneTable } from '../shards/tombstone-tables.ts';
import { type CommandKind, done, refused } from './command-kind.ts';
import { isCurrentPlan, type Planned } from './planned.ts';

/**
 * The group deletes all that it has of a deleted table or global index, by range tombstones (K7). It must have stopped serving each shard
 * of the table, which waits for open transactions (T9). It never takes a shard of the table again.
 */
export interface DropTableCommand extends Planned {
  readonly kind: 'drop-table';
  readonly table: number;
}

export const dropTable: CommandKind<DropTableCommand> = {
  kind: 'drop-table',
  code: 60,
  usesReserve: true,

  write(writer, { table, config }) {
    writer.varint(table).varint(config);
  },

  read: (reader) => ({ kind: 'drop-table', table: reader.varint(), config: reader.varint() }),

  apply(command, group, state) {
    const { shards, ledger, layouts, dropped } = group;
    const { table } = command;
    if (!isCurrentPlan(command, shards)) return refused(group);
    const held = [...shards.all(table)];
    if (held.length === 0) return done(group);
    if (held.some(({ state }) => state !== 'purging')) return refused(group);
    const writes = [...tombstonesOf(table, held, group), dropped.add(table)];
    for (const prefix of group.removed.prefixesOf(table, state))
      writes.push(rangeTombstone(prefix));
    for (const { id } of held) {
      shards.remove(id);
      writes.push({ key: shardKey(id), value: undefined });
    }
    for (const { id } of ledger.recordsIn((place) => place.table === table)) ledger.remove(id);
    layouts.forget(table);
    return done(group, writes);
  },
};

/** The saved images of backups and the changes for global indexes are left to their jobs, and the records of streams outlive the table. */
function tombstonesOf(table: number, held: readonly Shard[], { expiry }: GroupState): Write[] {
  const items = held.reduce((sum, shard) => sum + shard.items, 0);
  const localIndexes = held.flatMap(({ settings }) => settings.localIndexes.map(({ id }) => id));
  // Replicas may differ in the schedules of settings that have no entries, for which a tombstone changes nothing.
  const settings = [...expiry.schedules()].filter((schedule) => schedule.table === table);
  for (const { id } of settings) expiry.forget(id);
  return [
    ...[table, ...new Set(localIndexes)].map((id) => rangeTombstone(tablePrefix(id), items)),
    rangeTombstone(tablePrefix(tombstoneTable(table))),
    ...settings.map(({ id }) => rangeTombstone(entriesPrefix(id))),
    ...held.map(({ id }) => rangeTombstone(changesPrefix(id))),
  ];
}
