/** The members of a shard that this file uses. */
interface SummedShard {
  readonly state: string;
  readonly items: number;
  readonly bytes: number;
  readonly sequence: number;
  readonly settings: { readonly map: number };
}

export interface GroupSums {
  /** The sums of the shards that are served. */
  readonly items: number;
  readonly bytes: number;
  /** The number of a map that is at least as new as those from which the shards have their settings. */
  readonly newestSettings: number;
}

/**
 * A summary of all shards of a group, which the node reads often. Only shards that have changed are examined, since there may be thousands.
 * None of this is part of the replicated state.
 */
export class ShardSums {
  readonly #shards: ReadonlyMap<number, SummedShard>;
  readonly #counted = new Map<number, Pick<SummedShard, 'items' | 'bytes' | 'sequence'>>();
  readonly #changed = new Set<number>();
  readonly #sums = { items: 0, bytes: 0, newestSettings: 0 };
  #writes = new Map<number, number>();

  constructor(shards: ReadonlyMap<number, SummedShard>) {
    this.#shards = shards;
  }

  touch(id: number): void {
    this.#changed.add(id);
  }

  get sums(): GroupSums {
    this.#update();
    return this.#sums;
  }

  /** The number of writes since the last call, by the ids of the shards that had any. */
  takeWrites(): ReadonlyMap<number, number> {
    this.#update();
    const writes = this.#writes;
    this.#writes = new Map();
    return writes;
  }

  /** Leaves the shard's writes since the last sample out of {@link takeWrites}. */
  ignoreWrites(id: number): void {
    const [old, shard] = [this.#counted.get(id), this.#shards.get(id)];
    if (old && shard) this.#counted.set(id, { ...old, sequence: shard.sequence });
  }

  #update(): void {
    const sums = this.#sums;
    for (const id of this.#changed) {
      const shard = this.#shards.get(id);
      const old = this.#counted.get(id);
      sums.items -= old?.items ?? 0;
      sums.bytes -= old?.bytes ?? 0;
      sums.newestSettings = Math.max(sums.newestSettings, shard?.settings.map ?? 0);
      if (shard?.state !== 'serving') {
        this.#counted.delete(id);
        continue;
      }
      const { items, bytes, sequence } = shard;
      sums.items += items;
      sums.bytes += bytes;
      this.#counted.set(id, { items, bytes, sequence });
      const writes = old ? sequence - old.sequence : 0;
      if (writes > 0) this.#writes.set(id, (this.#writes.get(id) ?? 0) + writes);
    }
    this.#changed.clear();
  }
}
