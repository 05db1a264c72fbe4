import { each } from '../load/loops.ts';
import type { Cluster } from '../systems/cluster.ts';
import { createTable, ITEMS, keyIn, keyOf, put, remove, TABLE, write } from './data.ts';

/** One way in which a cluster grows. */
export interface Dimension {
  readonly name: string;
  /** The smallest size. */
  readonly size: number;
  /** The size is the number of nodes, and grows more slowly than the others: 3, 12 and 48. The costs are those of one node. */
  readonly isOfNodes?: boolean;
  /**
   * Whether a restart would remove what has grown. Otherwise the nodes are restarted before they are measured, because growing has made
   * the compiled code of the larger clusters faster.
   */
  readonly isInMemory?: boolean;
  /** The number of items over which requests are spread; by default ITEMS. */
  readonly items?: (size: number) => number;
  grow(cluster: Cluster, size: number): Promise<void>;
}

export const DIMENSIONS: readonly Dimension[] = [
  {
    name: 'items',
    size: ITEMS,
    items: (size) => size,
    grow: (cluster, size) => write(cluster, size, (i) => put(keyOf(i))),
  },
  {
    name: 'deleted',
    size: 500,
    isInMemory: true,
    // These items were at the front of the queue.
    async grow(cluster, size) {
      await write(cluster, size, (i) => put(keyIn('queue', i - size)));
      await write(cluster, size, (i) => remove(keyIn('queue', i - size)));
    },
  },
  {
    name: 'tables',
    size: 100,
    grow: (cluster, size) => each(size - 1, 48, (i) => createTable(cluster, `customer-${i}`)),
  },
  {
    name: 'shards',
    size: 165,
    async grow(cluster, size) {
      for (;;) {
        await cluster.rest();
        const shards = (await cluster.status(`table=${TABLE}`)).tables[0]?.shards ?? [];
        if (shards.length >= size) return;
        // Each group gets the same number, so that no shard has to move.
        const groups = new Set(shards.map(({ group }) => group));
        const more = (size - shards.length) / groups.size;
        const chosen = [...groups].flatMap((id) =>
          shards.filter(({ group }) => group === id).slice(0, Math.ceil(more)),
        );
        await each(chosen.length, 32, (i) =>
          cluster.command({ kind: 'split-shard', shard: chosen[i]?.id }),
        );
      }
    },
  },
  {
    name: 'groups',
    size: 30,
    async grow(cluster, size) {
      const names = cluster.nodes.map(({ name }) => name);
      const groups = Array.from({ length: size - names.length }, (_, i) => ({
        id: names.length + 1 + i,
        nodes: names.map((__, k) => names[(i + k) % names.length]),
      }));
      for (let at = 0; at < groups.length; at += 100)
        await cluster.command({ kind: 'join', groups: groups.slice(at, at + 100) });
    },
  },
  { name: 'nodes', size: 3, isOfNodes: true, grow: () => Promise.resolve() },
  {
    name: 'age',
    size: 1_000,
    isInMemory: true,
    // This many writes have replaced items, and for every hundred of them a table has come and gone.
    async grow(cluster, size) {
      await write(cluster, size, (i) => put(keyOf(i % ITEMS)));
      await each(size / 100, 48, (i) => createTable(cluster, `past-${i}`));
      await cluster.rest();
      await each(size / 100, 48, (i) =>
        cluster.client.ask('DeleteTable', { TableName: `past-${i}` }),
      );
    },
  },
];
