import { ITEM_COST_BYTES } from '../../../base/budgets/index.ts';
import { lookupOf } from '../../../state/controller/index.ts';
import { hashBound, hashFromHex } from '../../../state/item/index.ts';
import {
  encodeCommand,
  type Shard,
  tombstonesFrom,
  type VersionSlice,
} from '../../../state/store/index.ts';
import type { JobContext } from '../job-context.ts';
import type { LedGroup, LocalNode } from '../local-node.ts';

/** Deletes the tombstones at or below the floor of each shard that this node leads, once for each floor (U5). */
export class TombstoneSweeper {
  readonly #node: LocalNode;
  readonly #context: JobContext;
  readonly #swept = new WeakMap<Readonly<Shard>, string>();

  constructor(node: LocalNode, context: JobContext) {
    this.#node = node;
    this.#context = context;
  }

  run(changed?: unknown): void {
    const tables = changed ? [] : lookupOf(this.#node.map.tables).replicated();
    for (const group of tables.length > 0 ? this.#node.led() : []) {
      const due = tables
        .flatMap(({ id }) => [...group.shards(id)])
        .filter((shard) => shard.state === 'serving' && boundOf(shard) !== this.#swept.get(shard));
      if (due.length === 0) continue;
      this.#context.runner.begin(group.id, async () => {
        for (const shard of due) await this.#sweep(group, shard);
      });
    }
  }

  async #sweep(group: LedGroup, shard: Readonly<Shard>): Promise<void> {
    const { id, epoch, table, hashStart } = shard;
    const bound = boundOf(shard);
    let next: Uint8Array | undefined = hashBound(table, hashFromHex(hashStart));
    while (next) {
      const slice: VersionSlice | undefined = await group.inSlices(
        tombstonesFrom(id, next, 'collectable'),
      );
      if (!slice) return;
      const keys = slice.changes.map(({ key }) => key);
      if (
        keys.length > 0 &&
        !(await group.propose(encodeCommand({ kind: 'forget-tombstones', shard: id, epoch, keys })))
      )
        return;
      next = slice.next;
      if (slice.bytes > 0)
        await this.#context.runner.spend('bulk', slice.bytes + ITEM_COST_BYTES * keys.length);
    }
    if (bound !== undefined) this.#swept.set(shard, bound);
  }
}

/** Changes whenever more tombstones of the shard may be deleted. */
function boundOf({ settings: { replication, map } }: Readonly<Shard>): string | undefined {
  if (!replication) return undefined;
  return replication.feeds.length === 0 ? `all as of ${map}` : `up to ${replication.floor}`;
}
