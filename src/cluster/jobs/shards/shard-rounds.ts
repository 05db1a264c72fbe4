import type { GroupId } from '../../../state/controller/index.ts';
import type { Shard } from '../../../state/store/index.ts';
import type { LedGroup } from '../local-node.ts';

/** With a step every two seconds, a round through 10 000 shards takes a little more than three minutes. */
const STEP_SHARDS = 100;

/** Cycles through the shards of each group in batches, so that the idle cost does not depend on their number. */
export class ShardRounds {
  readonly #rounds = new Map<GroupId, Iterator<Readonly<Shard>>>();

  /** The next shards of the group. If it has few, these are all of them. */
  next(group: LedGroup): Readonly<Shard>[] {
    const round = this.#rounds.get(group.id) ?? group.shards()[Symbol.iterator]();
    this.#rounds.delete(group.id);
    const shards: Readonly<Shard>[] = [];
    for (let left = STEP_SHARDS; left > 0; left--) {
      const next = round.next();
      if (next.done) return shards;
      // The round may have begun on a replica that was replaced since.
      const shard = group.shard(next.value.id);
      if (shard) shards.push(shard);
    }
    this.#rounds.set(group.id, round);
    return shards;
  }
}
