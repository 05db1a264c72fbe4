import type { GroupId, ShardId, TableId } from '../../../state/controller/index.ts';
import type { Shard } from '../../../state/store/index.ts';
import type { DataReplica } from '../hosting/replicas.ts';

/** The weight of the newest sample in the moving average. A short burst affects the rate, but does not dominate it. */
const NEWEST = 0.3;
/** A lower rate per second is forgotten, so that shards without load cost nothing. */
const RATE_MIN = 0.01;

type ByShard = Map<ShardId, number>;

interface GroupSample {
  readonly sessionTime: number;
  readonly leads: boolean;
  /** Whether this node also led the group at the previous measurement. */
  readonly isMeasured: boolean;
  /** The shards that had a rate. */
  readonly loaded: Readonly<Shard>[];
}

const NONE: ReadonlyMap<ShardId, number> = new Map();

/**
 * Measures how many reads and writes per second the shards on this node have: all writes, and the reads that this node answers. Followers
 * measure, too. A group would otherwise look idle after each election, and the balancer would move shards to it.
 */
export class ShardRates {
  #rates = new Map<GroupId, ByShard>();
  readonly #reads = new Map<GroupId, ByShard>();
  readonly #beingFilled = new Set<TableId>();
  /** The groups at the last measurement. */
  #last = new Map<GroupId, GroupSample>();
  #measuredAt: number;

  constructor(now: number) {
    this.#measuredAt = now;
  }

  countRead(group: GroupId, shard: ShardId): void {
    const reads = this.#reads.get(group);
    if (reads) reads.set(shard, (reads.get(shard) ?? 0) + 1);
    else this.#reads.set(group, new Map([[shard, 1]]));
  }

  /**
   * The next measurement gives this index no rates, since it is being filled. Its entries come in bursts. A move for such a load would cost
   * the backfill its round, or begin when the load has already ended.
   */
  noteBackfill(index: TableId): void {
    this.#beingFilled.add(index);
  }

  /** Must be called regularly, with all data groups on this node. `now` is in milliseconds. */
  measure(groups: Iterable<DataReplica>, now: number): void {
    const seconds = (now - this.#measuredAt) / 1000;
    if (seconds <= 0) return;
    const all = new Map<GroupId, ByShard>();
    const seen = new Map<GroupId, GroupSample>();
    for (const { replica, machine } of groups) {
      const writes = machine.summed.takeWrites();
      const { sessionTime } = machine;
      const leads = replica.isCurrent;
      const last = this.#last.get(replica.group);
      const isMeasured = leads && last?.leads === true;
      const loaded: Readonly<Shard>[] = [];
      seen.set(replica.group, { sessionTime, leads, isMeasured, loaded });
      if (!last && !leads) continue;
      // A replica that catches up applies the writes of a longer time.
      const appliedMs = !last || last.leads ? 0 : sessionTime - last.sessionTime;
      const writeSeconds = Math.max(seconds, appliedMs / 1000);
      const before = afterRollovers(this.ratesOf(replica.group), last?.loaded ?? [], machine);
      const reads = this.#reads.get(replica.group) ?? NONE;
      const rates: ByShard = new Map();
      for (const id of [...before.keys(), ...writes.keys(), ...reads.keys()]) {
        const newest = (writes.get(id) ?? 0) / writeSeconds + (reads.get(id) ?? 0) / seconds;
        const average = (1 - NEWEST) * (before.get(id) ?? 0) + NEWEST * newest;
        // The average of a new leader lacks the time before its start, and the reads that went to the old one.
        const rate = isMeasured && !last?.isMeasured ? Math.max(average, newest) : average;
        const shard = machine.shard(id);
        if (rate < RATE_MIN || !shard || this.#beingFilled.has(shard.table)) continue;
        rates.set(id, rate);
        loaded.push(shard);
      }
      all.set(replica.group, rates);
    }
    this.#rates = all;
    this.#reads.clear();
    this.#beingFilled.clear();
    this.#last = seen;
    this.#measuredAt = now;
  }

  /** Whether this node has led the group for a whole interval. Until then, its rates may be far too low. */
  isMeasured(group: GroupId): boolean {
    return this.#last.get(group)?.isMeasured ?? false;
  }

  /** The rates per second of those shards of a group that have any load. */
  ratesOf(group: GroupId): ReadonlyMap<ShardId, number> {
    return this.#rates.get(group) ?? NONE;
  }
}

/** A shard that has replaced one with the same range inherits its rate. Otherwise the balancer would take its group for idle. */
function afterRollovers(
  rates: ReadonlyMap<ShardId, number>,
  loaded: readonly Readonly<Shard>[],
  machine: DataReplica['machine'],
): ReadonlyMap<ShardId, number> {
  const inherited = loaded.flatMap(({ id, table, hashStart, hashEnd }) =>
    machine.shard(id)
      ? []
      : [...machine.shards(table)]
          .filter((one) => one.hashStart === hashStart && one.hashEnd === hashEnd)
          .map((one) => [one.id, rates.get(id) ?? 0] as const),
  );
  return inherited.length === 0 ? rates : new Map([...rates, ...inherited]);
}
