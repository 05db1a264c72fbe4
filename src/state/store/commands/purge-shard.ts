import type { Range, Write } from '../../../storage/engine/index.ts';
import type { StoragePlace } from '../../item/index.ts';
import type { GroupState } from '../group-state.ts';
import { changesAfter, shardKey } from '../keys.ts';
import { checksOverlaps } from '../rules.ts';
import { SECTION_LIST } from '../sections/sections.ts';
import { type MoveCursor, START } from '../shards/move-cursor.ts';
import { beginPurge, isIncomplete, type Shard } from '../shards/shards.ts';
import { type CommandKind, done, refused } from './command-kind.ts';
import { isCurrentPlan, type Planned } from './planned.ts';

/** The group stops serving a shard, and deletes up to `keys` of its keys. The command is repeated until the shard is gone, or its table is dropped. */
export interface PurgeShardCommand extends Planned {
  readonly kind: 'purge-shard';
  readonly shard: number;
  /** A copy under another epoch stays. */
  readonly epoch: number;
  readonly keys: number;
  /**
   * Only an incomplete copy is deleted. The command may come late, when another leader has completed the copy, which then has the only
   * items. Only set in groups of level 2 or higher.
   */
  readonly isCopy?: true | undefined;
  /**
   * A fenced shard stays. Its table is being deleted while it moves, and the other group needs its transactions (T9). Only set in groups
   * of level 2 or higher.
   */
  readonly sparesFenced?: true | undefined;
}

const IS_COPY = 1;
const SPARES_FENCED = 2;

export const purgeShard: CommandKind<PurgeShardCommand> = {
  kind: 'purge-shard',
  code: 3,
  usesReserve: true,

  write(writer, { shard, epoch, keys, config, isCopy, sparesFenced }) {
    writer.varint(shard).varint(epoch).varint(keys).varint(config);
    if (isCopy) writer.u8(IS_COPY);
    if (sparesFenced) writer.u8(SPARES_FENCED);
  },

  read: (reader) => ({
    kind: 'purge-shard',
    shard: reader.varint(),
    epoch: reader.varint(),
    keys: reader.varint(),
    config: reader.varint(),
    ...(reader.skip(IS_COPY) && { isCopy: true }),
    ...(reader.skip(SPARES_FENCED) && { sparesFenced: true }),
  }),

  reads({ shard: id, keys }, group) {
    const shard = group.shards.get(id);
    if (!shard) return undefined;
    const { from, changes } = (shard.state === 'purging' ? shard.cursor : START).items;
    const items = from ? rangesOf(shard, group)(from) : [];
    return { ranges: [...items, changesAfter(id, changes)], keys };
  },

  apply(command, group, state) {
    const { shards } = group;
    if (!isCurrentPlan(command, shards)) return refused(group);
    const { shard: id, epoch, keys: writesMax, isCopy } = command;
    const shard = shards.get(id);
    if (shard?.epoch !== epoch) return done(group);
    if (isCopy && !isIncomplete(shard)) return refused(group);
    if (command.sparesFenced && shard.state === 'fenced') return refused(group);
    if (hasOpenTransactions(shard, group)) {
      shard.state = 'closing';
      return refused(group);
    }
    if (shard.state !== 'purging') beginPurge(shard);
    // After a move, the same node may need the room for the shard in its new group.
    group.codes.forget(shard.id);
    const writes: Write[] = [];
    const owns = (place: StoragePlace) => shards.covers(shard, place) && !shards.at(place);
    const target = { shard, group, owns, state, writes, writesMax, ranges: rangesOf(shard, group) };
    // The cursor skips what was deleted before: a read would still go through it while it is not flushed.
    const cursor: Record<string, unknown> = { ...shard.cursor };
    for (const [name, section] of SECTION_LIST) {
      if (writes.length === writesMax) break;
      if (section.purge) cursor[name] = section.purge(target, cursor[name]);
    }
    shard.cursor = cursor as unknown as MoveCursor;
    if (writes.length < writesMax) {
      shards.remove(id);
      if (shards.all(shard.table).next().done) group.layouts.forget(shard.table);
      writes.push({ key: shardKey(id), value: undefined });
    }
    return done(group, writes);
  },
};

function rangesOf(shard: Shard, group: GroupState): (first: Uint8Array) => Iterable<Range> {
  const { shards } = group;
  return checksOverlaps(group)
    ? (first) => shards.ownRanges(shard, first)
    : (first) => [shards.range(shard, first)];
}

/** Whether items of other tables may still need the votes of this shard (T9). */
function hasOpenTransactions(shard: Shard, { ledger, shards }: GroupState): boolean {
  return ledger.recordsIn((place) => shards.voting(place) === shard).some(({ attempt }) => attempt);
}
