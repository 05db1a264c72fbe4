import type { Timestamp } from '../../../base/ports/index.ts';
import type { GroupState } from '../group-state.ts';
import type { Shard } from '../shards/shards.ts';

// Archives and global tables both compute a resolved timestamp: one that no later change of a table can have. Each has its own clock.

/** The lowest bound among the prepared writes of each shard. `boundOf` gets the timestamp of a vote, or 0, and may leave the vote out. */
export function lowestPrepared(
  { shards, ledger }: Pick<GroupState, 'shards' | 'ledger'>,
  boundOf: (voted: Timestamp) => Timestamp | undefined,
): ReadonlyMap<Shard | undefined, Timestamp> {
  const lowest = new Map<Shard | undefined, Timestamp>();
  for (const { place, vote, lock } of ledger.locks()) {
    const bound = lock.effect && boundOf(vote.mark?.stamp ?? 0);
    const shard = shards.at(place);
    if (bound !== undefined) lowest.set(shard, Math.min(bound, lowest.get(shard) ?? bound));
  }
  return lowest;
}

/** The shard with the lowest timestamp, or the first one that has none. */
export function lowestShard<Record extends { readonly id: number }>(
  shards: readonly Record[],
  timestampOf: (shard: Record) => Timestamp | undefined,
): { readonly shard: number; readonly timestamp: Timestamp | undefined } {
  let lowest = { shard: 0, timestamp: Number.POSITIVE_INFINITY };
  for (const shard of shards) {
    const timestamp = timestampOf(shard);
    if (timestamp === undefined) return { shard: shard.id, timestamp };
    if (timestamp < lowest.timestamp) lowest = { shard: shard.id, timestamp };
  }
  return lowest;
}
