import { compareBytes } from '../../../base/bytes/index.ts';
import type { Pair, Write } from '../../../storage/engine/index.ts';
import { addToContents, itemHashIn, removeFromContents } from '../contents.ts';
import type { GroupState } from '../group-state.ts';
import { storageKeyOf } from '../keys.ts';
import { countersOf, type Shard } from '../shards/shards.ts';
import { isJsonValue, openStoredValue, timestampIn, versionIn } from '../stored-value.ts';
import { type CommandKind, done, refused } from './command-kind.ts';
import { type ScanCommand, type StepLimit, scanCodec, scanStep } from './shard-scan.ts';

const LIMIT: StepLimit = { bytes: 256 * 1024, measure: (value) => value.length };

/**
 * The group scans up to `keys` more items of a shard, and stores those in the compact form that are still JSON. They keep their contents
 * and versions, so that streams, archives, indexes and transactions see no change.
 */
export type RewriteItemsCommand = ScanCommand<'rewrite-items'>;

export const rewriteItems: CommandKind<RewriteItemsCommand> = {
  ...scanCodec('rewrite-items'),
  code: 70,
  isBulk: () => true,

  reads({ shard: id, keys }, { shards }) {
    const shard = shards.get(id);
    return shard && { ranges: [shards.rest(shard, shard.jsonFrom)], keys };
  },

  apply({ shard: id, epoch, keys }, group, state) {
    const shard = group.shards.get(id);
    if (shard?.epoch !== epoch || !isRewritable(shard)) return refused(group);
    const writes: Write[] = [];
    scanStep(state, {
      range: group.shards.rest(shard, shard.jsonFrom),
      keys,
      limit: LIMIT,
      advance(next) {
        shard.jsonFrom = next;
      },
      visit(pair) {
        if (isJsonValue(pair.value)) writes.push(rewritten(pair, shard, group));
      },
    });
    return done(group, writes);
  },
};

function rewritten({ key, value }: Pair, shard: Shard, { layouts }: GroupState): Write {
  const next = layouts.encode(
    openStoredValue(value, layouts),
    versionIn(value),
    shard.table,
    timestampIn(value),
  );
  const storageKey = storageKeyOf(key);
  const hash = itemHashIn(storageKey);
  for (const contents of countersOf(shard, storageKey)) {
    removeFromContents(contents, hash, value);
    addToContents(contents, hash, next);
  }
  return { key, value: next };
}

/** Whether the shard has items to rewrite now. A rewrite is not in the change log, so that it waits while the shard moves. */
export function isRewritable({ state, jsonFrom, readers }: Readonly<Shard>): boolean {
  return jsonFrom !== undefined && state === 'serving' && readers.move === undefined;
}

/** The value of `Shard.jsonFrom` for a shard that is made of these. */
export function jsonFromOf(parts: readonly Shard[]): Uint8Array | undefined {
  return parts.flatMap(({ jsonFrom }) => (jsonFrom ? [jsonFrom] : [])).sort(compareBytes)[0];
}
