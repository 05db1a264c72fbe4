import type { Shard } from '../../state/store/index.ts';
import { InvariantError } from './raft-invariants.ts';

/**
 * Checks that all shards of a table which have their settings from one map know the same global indexes, also after splits, merges
 * and moves (K2, K4). A shard that forgets an index is reconfigured a moment later, and only a write in that moment would show the
 * loss.
 */
export class KnownIndexes {
  /** The ids of the indexes by table and map. */
  readonly #ids = new Map<string, string>();
  readonly #checked = new WeakSet<Shard['settings']>();

  /** Must be called when a replica of a data group has applied something. Throws if the check fails. */
  look(machine: { shards(): Iterable<Readonly<Shard>> }): void {
    for (const { id, table, settings } of machine.shards()) {
      if (this.#checked.has(settings)) continue;
      this.#checked.add(settings);
      const source = `table ${table} in map ${settings.map}`;
      const own = settings.globalIndexes.map((index) => index.id).join();
      const others = this.#ids.getOrInsert(source, own);
      if (own === others) continue;
      throw new InvariantError(
        `[K4] shard ${id} knows the indexes (${own}) of ${source}, and others (${others})`,
      );
    }
  }
}
