import { shardKey } from '../keys.ts';
import { type CommandKind, done, refused } from './command-kind.ts';
import { isCurrentPlan, type Planned } from './planned.ts';
import { readShardEpoch, type ShardEpoch, writeShardEpoch } from './shard-epoch.ts';

/** The group serves a shard under a new id and the next epoch, so that its later changes go to new segments of the journal (Y9). */
export interface RollOverShardCommand extends Planned, ShardEpoch {
  readonly kind: 'roll-over-shard';
  readonly into: number;
}

export const rollOverShard: CommandKind<RollOverShardCommand> = {
  kind: 'roll-over-shard',
  code: 30,
  usesReserve: true,

  write(writer, command) {
    writeShardEpoch(writer, command);
    writer.varint(command.into).varint(command.config);
  },

  read: (reader) => ({
    kind: 'roll-over-shard',
    ...readShardEpoch(reader),
    into: reader.varint(),
    config: reader.varint(),
  }),

  apply(command, group) {
    const { shards } = group;
    if (!isCurrentPlan(command, shards)) return refused(group);
    const shard = shards.idle(command.shard, command.epoch);
    if (!shard) return refused(group);
    const { id, table, epoch, hashStart, hashEnd, indexSizes } = shard;
    shards.remove(id);
    const range = { id: command.into, table, epoch: epoch + 1, hashStart, hashEnd };
    shards.serve(range, shard, shard, indexSizes);
    return done(group, [{ key: shardKey(id), value: undefined }]);
  },
};
