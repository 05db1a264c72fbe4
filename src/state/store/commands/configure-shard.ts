import { hasRule } from '../../rules/index.ts';
import { unlistedOf } from '../shards/expiry-backfill.ts';
import { noEntries } from '../shards/index-sizes.ts';
import { readSettings, type ShardSettings, writeSettings } from '../shards/settings.ts';
import { type CommandKind, done, refused } from './command-kind.ts';
import { isCurrentPlan } from './planned.ts';
import { readShardEpoch, type ShardEpoch, writeShardEpoch } from './shard-epoch.ts';

/**
 * The shard learns the settings of its table, so that it can apply them without asking the controller (K2). A new shard learns them before
 * it has an item.
 */
export interface ConfigureShardCommand extends ShardEpoch {
  readonly kind: 'configure-shard';
  readonly settings: ShardSettings;
}

export const configureShard: CommandKind<ConfigureShardCommand> = {
  kind: 'configure-shard',
  code: 11,
  usesReserve: true,

  write(writer, command) {
    writeShardEpoch(writer, command);
    writeSettings(writer, command.settings);
  },

  read: (reader) => ({
    kind: 'configure-shard',
    ...readShardEpoch(reader),
    settings: readSettings(reader),
  }),

  apply({ shard: id, epoch, settings }, group) {
    const { shards } = group;
    if (!isCurrentPlan({ config: settings.map }, shards)) return refused(group);
    const shard = shards.get(id);
    if (shard?.epoch !== epoch) return refused(group);
    // A shard that has moved here may have settings from a newer map than any that this group has followed.
    const isOutdated = settings.map < shard.settings.map;
    if (isOutdated && hasRule(group.level, 'tagged-settings')) return refused(group);
    // Its tombstones have arrived before the map that explains them, and must be purged with it.
    if (shard.state === 'receiving' && shard.settings.replication && !settings.replication)
      return refused(group);
    // Items that are there already would be missing in a new local index.
    const isEmpty = shard.items === 0 && shard.parts === 0;
    const { localIndexes: old } = shard.settings;
    const localIndexes = old.length === 0 && isEmpty ? settings.localIndexes : old;
    // A reclaimed shard has items that it has not counted yet.
    const isNew = isEmpty && (shard.state === 'serving' || shard.state === 'receiving');
    shard.unlisted = unlistedOf(settings, isNew ? [] : [shard]);
    shard.settings = { ...settings, localIndexes };
    group.expiry.review(shard);
    if (isNew && localIndexes.length > 0 && hasRule(group.level, 'local-index-sizes'))
      shard.indexSizes ??= noEntries(localIndexes);
    return done(group);
  },
};
