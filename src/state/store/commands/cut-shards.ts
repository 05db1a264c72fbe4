import { MalformedError } from '../../../base/bytes/index.ts';
import { readList } from '../../item/index.ts';
import { imageTable } from '../backups/cuts.ts';
import type { Cut } from '../shards/cut-list.ts';
import type { Shard } from '../shards/shards.ts';
import { type CommandKind, done, refused } from './command-kind.ts';
import { readShardEpoch, type ShardEpoch, writeShardEpoch } from './shard-epoch.ts';

/**
 * One step of a cut, for all shards that a group has of the tables of a backup (P2).
 *
 * - `open`: the shards note from now on whether they change. The leader holds their writes back for a moment.
 * - `take`: refused if one of them has changed. It is sent when all groups have opened the cut. If it succeeds in all of them, no shard
 *   has changed between the last `open` and the first `take`, and the backup shows that instant.
 * - `drop`: the shards of the tables forget the cut, whatever their epochs are.
 */
export interface CutShardsCommand {
  readonly kind: 'cut-shards';
  readonly step: (typeof STEPS)[number];
  readonly cut: number;
  readonly tables: readonly CutTable[];
}

export interface CutTable {
  readonly table: number;
  readonly space: number;
  readonly shards: readonly ShardEpoch[];
}

const STEPS = ['open', 'take', 'drop'] as const;

export const cutShards: CommandKind<CutShardsCommand> = {
  kind: 'cut-shards',
  code: 40,
  usesReserve: true,

  write(writer, { step, cut, tables }) {
    writer.u8(STEPS.indexOf(step)).varint(cut).varint(tables.length);
    for (const { table, space, shards } of tables) {
      writer.varint(table).varint(space).varint(shards.length);
      for (const shard of shards) writeShardEpoch(writer, shard);
    }
  },

  read(reader) {
    const step = STEPS[reader.u8()];
    if (!step) throw new MalformedError('a step of an unknown kind');
    const readTable = () => ({
      table: reader.varint(),
      space: reader.varint(),
      shards: readList(reader, () => readShardEpoch(reader)),
    });
    return { kind: 'cut-shards', step, cut: reader.varint(), tables: readList(reader, readTable) };
  },

  isApplicable: ({ tables }) => tables.every(({ space }) => imageTable(space) < 0xffff_ffff),

  apply({ step, cut: id, tables }, group) {
    const { shards } = group;
    const set = (shard: Shard, cut: Cut | undefined) => {
      const others = shard.cuts.filter((one) => one.id !== id);
      shard.cuts = cut ? [...others, cut].sort((a, b) => a.space - b.space) : others;
      shards.touch(shard.id);
    };
    if (step === 'drop') {
      for (const { table } of tables) for (const shard of shards.all(table)) set(shard, undefined);
      return done(group);
    }
    const changes: [Shard, Cut][] = [];
    for (const { space, shards: named } of tables) {
      for (const { shard: shardId, epoch } of named) {
        const shard = shards.get(shardId);
        if (shard?.epoch !== epoch || shard.state !== 'serving') return refused(group);
        const state = shard.cuts.find((one) => one.id === id)?.state;
        if (step === 'take' && state !== 'open' && state !== 'taken') return refused(group);
        // A late copy of `open` must not open a cut again that a change has made void.
        if (step === 'take' || state === undefined)
          changes.push([shard, { id, space, state: step === 'take' ? 'taken' : 'open' }]);
      }
    }
    for (const [shard, cut] of changes) set(shard, cut);
    return done(group);
  },
};
