import type { GroupId, ShardId } from '../../controller/index.ts';
import type { DataReplica } from '../hosting/replicas.ts';

/** The weight of the newest measurement in a rate. A short burst shows, but does not decide. */
const NEWEST = 0.3;
/** A lower rate per second is forgotten, so that shards without load cost nothing. */
const RATE_MIN = 0.01;

type ByShard = Map<ShardId, number>;

const NONE: ReadonlyMap<ShardId, number> = new Map();

/** Measures how many reads and writes per second the shards have that this node leads: all writes, and the reads that this node answers. */
export class ShardRates {
  #rates = new Map<GroupId, ByShard>();
  readonly #reads = new Map<GroupId, ByShard>();
  /** The shards that a restore has filled since the last measurement, and between the two before. */
  #loading: readonly [Set<ShardId>, Set<ShardId>] = [new Set(), new Set()];
  #measuredAt: number;

  constructor(now: number) {
    this.#measuredAt = now;
  }

  countRead(group: GroupId, shard: ShardId): void {
    const reads = this.#reads.get(group);
    if (reads) reads.set(shard, (reads.get(shard) ?? 0) + 1);
    else this.#reads.set(group, new Map([[shard, 1]]));
  }

  /** The items of a restore are no load that will last. Moving or splitting shards because of them would only slow the restore down. */
  ignoreWrites(shard: ShardId): void {
    this.#loading[0].add(shard);
  }

  /** Must be called regularly, with all data groups on this node. `now` is in milliseconds. */
  measure(groups: Iterable<DataReplica>, now: number): void {
    const seconds = (now - this.#measuredAt) / 1000;
    if (seconds <= 0) return;
    const all = new Map<GroupId, ByShard>();
    for (const { replica, machine } of groups) {
      const writes = machine.summed.takeWrites();
      if (!replica.isCurrent) continue;
      const written = (id: ShardId) =>
        this.#loading.some((shards) => shards.has(id)) ? 0 : (writes.get(id) ?? 0);
      const before = this.of(replica.group);
      const reads = this.#reads.get(replica.group) ?? NONE;
      const rates: ByShard = new Map();
      for (const id of [...before.keys(), ...writes.keys(), ...reads.keys()]) {
        const newest = (written(id) + (reads.get(id) ?? 0)) / seconds;
        const rate = (1 - NEWEST) * (before.get(id) ?? 0) + NEWEST * newest;
        if (rate >= RATE_MIN && machine.shard(id)) rates.set(id, rate);
      }
      all.set(replica.group, rates);
    }
    this.#rates = all;
    this.#reads.clear();
    this.#loading = [new Set(), this.#loading[0]];
    this.#measuredAt = now;
  }

  /** The rates per second of those shards of a group that have any load. */
  of(group: GroupId): ReadonlyMap<ShardId, number> {
    return this.#rates.get(group) ?? NONE;
  }
}
