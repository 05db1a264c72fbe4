import type { ShardId, TableId } from '../../state/controller/index.ts';
import type { Shard } from '../../state/store/index.ts';
import type { LedGroup, LocalNode } from './local-node.ts';

/** The shard with its group, if this node leads a group that serves it. */
export function servedHere(
  node: LocalNode,
  id: ShardId,
): { readonly group: LedGroup; readonly shard: Readonly<Shard> } | undefined {
  for (const group of node.led()) {
    const shard = group.shard(id);
    if (shard?.state === 'serving') return { group, shard };
  }
  return undefined;
}

/** The shards of a table that are served by groups which this node leads. */
export function shardsServedHere(node: LocalNode, table: TableId): Readonly<Shard>[] {
  return [...node.led()].flatMap((group) =>
    [...group.shards(table)].filter(({ state }) => state === 'serving'),
  );
}
