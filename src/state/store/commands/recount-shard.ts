import { addToContents, itemHashIn } from '../contents.ts';
import { storageKeyOf } from '../keys.ts';
import { START } from '../shards/move-cursor.ts';
import { versionIn } from '../stored-value.ts';
import { type CommandKind, done, refused } from './command-kind.ts';
import { type ScanCommand, type StepLimit, scanCodec, scanStep } from './shard-scan.ts';

const LIMIT: StepLimit = { bytes: 512 * 1024, measure: (value) => value.length };

/** The group counts up to `keys` more items of a shard that it has reclaimed. When all are counted, it serves the shard. */
export type RecountShardCommand = ScanCommand<'recount-shard'>;

export const recountShard: CommandKind<RecountShardCommand> = {
  ...scanCodec('recount-shard'),
  code: 25,
  usesReserve: true,

  reads({ shard: id, keys }, { shards }) {
    const shard = shards.get(id);
    return shard && { ranges: [shards.range(shard, shard.cursor.items.from)], keys };
  },

  apply({ shard: id, epoch, keys }, group, state) {
    const { shards } = group;
    const shard = shards.get(id);
    if (shard?.epoch !== epoch || shard.state !== 'reclaiming') return refused(group);
    let { from } = shard.cursor.items;
    scanStep(state, {
      range: shards.range(shard, from),
      keys: from ? keys : 0,
      limit: LIMIT,
      advance(next) {
        from = next;
      },
      visit({ key, value }) {
        addToContents(shard, itemHashIn(storageKeyOf(key)), value);
        // The items of a move that never ended have versions that the group has not counted to (S5).
        shard.sequence = Math.max(shard.sequence, versionIn(value));
      },
    });
    shard.cursor = from ? { ...START, items: { ...START.items, from } } : START;
    if (!from) {
      shard.state = 'serving';
      group.expiry.review(shard);
      group.deletions.noteAnywhere(group.index);
    }
    return done(group);
  },
};
