import type { DataMachine, Shard } from '../../state/store/index.ts';

interface KnownShard extends Pick<Shard, 'epoch' | 'state' | 'settings'> {
  readonly shard: Readonly<Shard>;
}

/** Finds the shards of a replica that the checks have not seen as they are now. A group may have thousands, of which an entry changes one. */
export class ChangedShards {
  readonly #known = new WeakMap<DataMachine, KnownShard[]>();

  shardsOf(machine: DataMachine): Readonly<Shard>[] {
    const known = this.#known.getOrInsertComputed(machine, () => []);
    const changed: Readonly<Shard>[] = [];
    let at = 0;
    for (const shard of machine.shards()) {
      const { epoch, state, settings } = shard;
      const old = known[at++];
      if (
        old?.shard === shard &&
        old.epoch === epoch &&
        old.state === state &&
        old.settings === settings
      )
        continue;
      known[at - 1] = { shard, epoch, state, settings };
      changed.push(shard);
    }
    if (known.length > at) known.length = at;
    return changed;
  }
}
