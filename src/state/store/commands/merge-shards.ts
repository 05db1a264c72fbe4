import { commonCuts } from '../backups/cuts.ts';
import { unionOfContents } from '../contents.ts';
import { shardKey } from '../keys.ts';
import { unlistedOf } from '../shards/expiry-backfill.ts';
import { combinedSizes } from '../shards/index-sizes.ts';
import { newerSettings } from '../shards/settings.ts';
import { type CommandKind, done, refused } from './command-kind.ts';
import { isCurrentPlan, type Planned } from './planned.ts';
import { jsonFromOf } from './rewrite-items.ts';
import { readShardEpoch, type ShardEpoch, writeShardEpoch } from './shard-epoch.ts';

/** The group serves one shard in the place of two neighbours, under the next epoch. The first neighbour has the lower hashes. */
export interface MergeShardsCommand extends Planned {
  readonly kind: 'merge-shards';
  readonly from: readonly [ShardEpoch, ShardEpoch];
  readonly into: number;
}

export const mergeShards: CommandKind<MergeShardsCommand> = {
  kind: 'merge-shards',
  code: 9,
  usesReserve: true,

  write(writer, { from, into, config }) {
    for (const shard of from) writeShardEpoch(writer, shard);
    writer.varint(into).varint(config);
  },

  read: (reader) => ({
    kind: 'merge-shards',
    from: [readShardEpoch(reader), readShardEpoch(reader)],
    into: reader.varint(),
    config: reader.varint(),
  }),

  apply(command, group) {
    const { shards } = group;
    if (!isCurrentPlan(command, shards)) return refused(group);
    const [lower, upper] = command.from.map(({ shard, epoch }) => shards.idle(shard, epoch));
    if (!lower || !upper || lower.table !== upper.table) return refused(group);
    if (lower.hashEnd !== upper.hashStart) return refused(group);
    const range = {
      id: command.into,
      table: lower.table,
      epoch: Math.max(lower.epoch, upper.epoch) + 1,
      hashStart: lower.hashStart,
      hashEnd: upper.hashEnd,
    };
    for (const { id } of [lower, upper]) shards.remove(id);
    const sequence = Math.max(lower.sequence, upper.sequence) + 1;
    const settings = newerSettings(lower.settings, upper.settings);
    const indexSizes = combinedSizes(lower.indexSizes, 1, upper.indexSizes);
    const unlisted = unlistedOf(settings, [lower, upper]);
    const cuts = commonCuts(lower.cuts, upper.cuts);
    const kept = { sequence, settings, unlisted, jsonFrom: jsonFromOf([lower, upper]), cuts };
    shards.serve(range, unionOfContents(lower, upper), kept, indexSizes);
    group.expiry.review({ table: range.table, settings });
    return done(
      group,
      [lower, upper].map(({ id }) => ({ key: shardKey(id), value: undefined })),
    );
  },
};
