import { levelFor } from '../../levels/index.ts';
import { readSettings, type ShardSettings, writeSettings } from '../settings.ts';
import { type CommandKind, done, refused } from './command-kind.ts';
import { follows } from './planned.ts';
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
  level: levelFor('indexes'),
  usesReserve: () => true,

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
    if (!follows({ config: settings.map }, shards)) return refused(group);
    const shard = shards.get(id);
    if (shard?.epoch !== epoch) return refused(group);
    // Items that are there already would be missing in a new local index.
    const isEmpty = shard.items === 0 && shard.parts === 0;
    const { localIndexes: old } = shard.settings;
    const localIndexes = old.length === 0 && isEmpty ? settings.localIndexes : old;
    shard.settings = { ...settings, localIndexes };
    return done(group);
  },
};
