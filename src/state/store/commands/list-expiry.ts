import type { Write } from '../../../storage/engine/index.ts';
import { storageKeyOf } from '../keys.ts';
import type { Shard } from '../shards/shards.ts';
import { lengthAsJson } from '../stored-value.ts';
import { type CommandKind, done, refused } from './command-kind.ts';
import { type ScanCommand, type StepLimit, scanCodec, scanStep } from './shard-scan.ts';

const LIMIT: StepLimit = { bytes: 256 * 1024, measure: lengthAsJson };

/** The group lists up to `keys` more items in the expiry index that the shard had before it got its time to live (X3). */
export type ListExpiryCommand = ScanCommand<'list-expiry'>;

export const listExpiry: CommandKind<ListExpiryCommand> = {
  ...scanCodec('list-expiry'),
  code: 34,

  reads({ shard: id, keys }, { shards }) {
    const shard = shards.get(id);
    return shard && { ranges: [shards.rest(shard, shard.unlisted)], keys };
  },

  apply({ shard: id, epoch, keys }, group, state) {
    const shard = group.shards.get(id);
    if (shard?.epoch !== epoch || !lacksExpiryEntries(shard)) return refused(group);
    const writes: Write[] = [];
    scanStep(state, {
      range: group.shards.rest(shard, shard.unlisted),
      keys,
      limit: LIMIT,
      advance(next) {
        shard.unlisted = next;
      },
      visit({ key, value }) {
        group.expiry.change(shard, storageKeyOf(key), undefined, value, writes);
      },
    });
    return done(group, writes);
  },
};

/** Whether the shard is served and has items that may lack their entries. */
export function lacksExpiryEntries({ state, unlisted }: Readonly<Shard>): boolean {
  return state === 'serving' && unlisted !== undefined;
}
