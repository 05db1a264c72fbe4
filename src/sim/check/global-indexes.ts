import { toHex, utf8Text } from '../../base/bytes/index.ts';
import type { DataReplica } from '../../cluster/node/index.ts';
import { globalIndexesOf, type Table, type TableId } from '../../state/controller/index.ts';
import {
  entriesOfItems,
  type GlobalEntry,
  itemsForIndex,
  itemsOf,
  type Query,
} from '../../state/store/index.ts';
import { inspect, nodesOf, unlessDamaged } from '../invariants/inspect.ts';
import type { World } from '../world.ts';

const FIRST = new Uint8Array(0);
const ALL = { items: Number.POSITIVE_INFINITY, bytes: Number.POSITIVE_INFINITY };

/** Entries by their keys in hex, as JSON. */
type Entries = Map<string, string>;

/** The entries that an index should have for the items of a shard. Undefined: the shard does not know the index. */
export function wantedEntries(shard: number, index: number): Query<GlobalEntry[] | undefined> {
  return (...on) => {
    const read = itemsForIndex(shard, index, FIRST, ALL)(...on);
    return read && entriesOfItems(read.index, read.items);
  };
}

/**
 * Returns the differences between the global indexes and their tables, in words (I7). The world must be at rest: indexes take changes in a
 * moment later.
 */
export function indexDifferences(world: World): string[] {
  const node = world.machines.find((machine) => machine.node)?.node;
  const wrong: string[] = [];
  for (const table of node?.map.tables ?? []) {
    for (const { id, name } of globalIndexesOf(table)) {
      const wanted = collect(world, table.id, (held, shard, entries) => {
        const found = inspect(held.machine, wantedEntries(shard, id), held.replica.state);
        if (!found) wrong.push(`${table.spec.name}: shard ${shard} does not know ${name}`);
        for (const { key, item } of found ?? []) {
          entries.set(toHex(key), utf8Text(item?.json ?? FIRST));
        }
      });
      const there = collect(world, id, (held, shard, entries) => {
        for (const { key, json } of inspect(held.machine, itemsOf(shard), held.replica.state)) {
          entries.set(toHex(key), utf8Text(json));
        }
      });
      // A damaged record was met, and the node will notice it.
      if (!wanted || !there) continue;
      for (const key of new Set([...wanted.keys(), ...there.keys()])) {
        const [should, is] = [wanted.get(key), there.get(key)];
        if (should === is) continue;
        wrong.push(`${table.spec.name}: ${name} has ${is} instead of ${should} at ${key}`);
      }
    }
  }
  return wrong;
}

/** The changes and fillings of global indexes that are in progress, in words. */
export function unsettledIndexes(world: World): string[] {
  const nodes = nodesOf(world);
  const isPending = nodes.some(({ replicas }) =>
    [...replicas.allData()].some(({ machine }) => machine.outbox.size.changes > 0),
  );
  const isFilling = nodes.some(({ map }) =>
    map.tables.some(({ spec }) => spec.globalIndexes?.some((one) => one.filled ?? one.isDeleted)),
  );
  return [
    ...(isPending ? ['global indexes have not taken in all changes'] : []),
    ...(isFilling ? ['a global index is being created or deleted'] : []),
  ];
}

/** Collects something of every shard of a table. Undefined: a record is damaged. */
function collect(
  world: World,
  table: TableId,
  read: (held: DataReplica, shard: number, entries: Entries) => void,
): Entries | undefined {
  const entries: Entries = new Map();
  const nodes = nodesOf(world);
  const shards = nodes[0]?.map.tables.find(({ id }: Table) => id === table)?.shards ?? [];
  return unlessDamaged(() => {
    for (const { id, group } of shards) {
      const held = nodes
        .map((node) => node.replicas.data(group))
        .find((one) => one?.machine.shard(id));
      if (held) read(held, id, entries);
    }
    return entries;
  });
}
