import { readList } from '../../item/index.ts';
import { NO_SETTINGS, newerSettings } from '../shards/settings.ts';
import { beginPurge } from '../shards/shards.ts';
import { type CommandKind, done, refused } from './command-kind.ts';
import { type NewShard, readNewShard, writeNewShard } from './new-shard.ts';
import { isCurrentPlan } from './planned.ts';
import { jsonFromOf } from './rewrite-items.ts';

/**
 * After a recovery (C10), the group makes new shards of whatever items it has in their ranges. The shards that had these items are purged,
 * which spares the ranges of the new ones (K6). One command has all new shards of a table, since an old shard may be a part of several.
 * They are served when `recount-shard` has counted them.
 */
export interface ReclaimShardsCommand {
  readonly kind: 'reclaim-shards';
  readonly shards: readonly NewShard[];
}

export const reclaimShards: CommandKind<ReclaimShardsCommand> = {
  kind: 'reclaim-shards',
  code: 24,
  usesReserve: true,

  write(writer, { shards }) {
    writer.varint(shards.length);
    for (const shard of shards) writeNewShard(writer, shard);
  },

  read: (reader) => ({
    kind: 'reclaim-shards',
    shards: readList(reader, () => readNewShard(reader)),
  }),

  apply(command, group) {
    const { shards } = group;
    if (!command.shards.every((shard) => isCurrentPlan(shard, shards))) return refused(group);
    if (command.shards.some(({ table }) => group.dropped.has(table))) return refused(group);
    const made = command.shards
      .filter(({ shard }) => !shards.get(shard))
      .map(({ shard: id, table, epoch, hashStart, hashEnd }) => {
        const range = { id, table, epoch, hashStart, hashEnd };
        return { range, old: shards.overlapping(range) };
      });
    // A purge that has begun may have deleted items and left their entries in local indexes. It has to end first.
    const replaced = new Set(made.flatMap(({ old }) => old));
    if ([...replaced].some(({ state }) => state === 'purging')) return refused(group);
    for (const { range, old } of made) {
      shards.reclaim(range, {
        sequence: Math.max(0, ...old.map(({ sequence }) => sequence)),
        settings: old.map(({ settings }) => settings).reduce(newerSettings, NO_SETTINGS),
        jsonFrom: jsonFromOf(old),
      });
    }
    for (const shard of replaced) {
      beginPurge(shard);
      shards.touch(shard.id);
    }
    // Requests that wait for locks have to ask again under the new epoch.
    group.ledger.onChange();
    return done(group);
  },
};
