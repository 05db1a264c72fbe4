import { NO_ROUTE, parseHint } from '../../base/hints/index.ts';
import type { ClusterStatus } from '../../cluster/node/index.ts';
import type { UsedKey } from '../../cluster/router/index.ts';
import { type GroupId, mayCutKeys, type ShardId } from '../../state/controller/index.ts';
import {
  ALL_HASHES,
  boundIn,
  contains,
  hashToHex,
  isBound,
  isLongBound,
  keyBoundsOf,
} from '../../state/item/index.ts';
import { itemKey, itemsOf, type Query } from '../../state/store/index.ts';
import { dataReplicasOf, inspectView } from '../invariants/inspect.ts';
import type { Machine } from '../machine.ts';
import type { World } from '../world.ts';

// The checks of partition keys that span the shards of a global index (I12).

const KEYS_MAX = 64;

/** The first entries of a shard on some replica of the present build. Undefined if there is none, or a record is damaged. */
export function keysOf(world: World, group: GroupId, shard: ShardId) {
  const held = world.machines
    .map(({ node, hasReleasedBuild }) =>
      hasReleasedBuild ? undefined : node?.replicas.data(group),
    )
    .find((one) => one?.machine.shard(shard) && !one.replica.isClosed);
  return (
    held &&
    inspectView(held, (...on) => {
      const keys: { readonly key: Uint8Array; readonly size: number }[] = [];
      for (const { key, size } of itemsOf(shard)(...on))
        if (keys.push({ key: key.slice(), size }) === KEYS_MAX) break;
      return keys;
    })
  );
}

/** The shards of indexes that are too large, although bounds could separate their entries, in words. */
export function undivided(world: World): string[] {
  const { map, thresholds } = world;
  const indexes = map?.tables.filter((table) => mayCutKeys(map, table)) ?? [];
  return indexes.flatMap(({ spec, shards }) =>
    shards.flatMap(({ id, group }) => {
      const bytes = world.leader(group)?.node?.replicas.data(group)?.machine.shard(id)?.bytes ?? 0;
      const isDivisible = () =>
        keysOf(world, group, id)?.every(
          ({ key, size }) => size <= thresholds.splitBytes && isBound(boundIn(key, key.length)),
        );
      return bytes > thresholds.splitBytes && isDivisible()
        ? `shard ${id} of ${spec.name} has ${bytes} bytes`
        : [];
    }),
  );
}

/** The replicas that store entries of an index outside their shards, in words. The world must be at rest. */
export function strayEntries(world: World): string[] {
  const { map } = world;
  const indexes = map?.tables.filter((table) => mayCutKeys(map, table)) ?? [];
  return dataReplicasOf(world).flatMap((held) =>
    indexes.flatMap(({ id, spec }) => {
      const counted = [...held.machine.shards(id)].reduce((sum, { items }) => sum + items, 0);
      const stored = inspectView(held, countOfTable(id)) ?? counted;
      return stored === counted
        ? []
        : `${held.name}: group ${held.replica.group} stores ${stored} entries of ${spec.name}, and its shards have ${counted}`;
    }),
  );
}

function countOfTable(table: number): Query<number> {
  return (_, state) => {
    const { from, to } = keyBoundsOf(table, ALL_HASHES);
    const cursor = state.range({ from: itemKey(from), to: itemKey(to), keysOnly: true });
    let count = 0;
    while (cursor.next()) count++;
    cursor.close();
    return count;
  };
}

/** Throws unless clients can read the hint of a node for this key, and find the key in its first range. */
export function checkHint({ name, router, hasReleasedBuild }: Machine, key: UsedKey): void {
  const text = hasReleasedBuild ? undefined : router?.hints.hintFor(key, NO_ROUTE, () => true);
  if (text === undefined) return;
  const [hashStart, hashEnd = ''] = parseHint(text)?.routes[0]?.ranges[0] ?? [];
  if (hashStart === undefined || !contains({ hashStart, hashEnd }, hashToHex(key.hash)))
    throw new Error(`[I12] ${name} gives the hint ${text}`);
}

/** Throws if a status shows more of a bound than its hash. */
export function checkShown({ tables, holes = [], largePartitions = [] }: ClusterStatus): void {
  const ranges = [...tables.flatMap(({ shards }) => shards), ...holes, ...largePartitions];
  const long = ranges.find(({ hashStart, hashEnd }) => [hashStart, hashEnd].some(isLongBound));
  if (long) throw new Error(`[I12] the status shows ${JSON.stringify(long)}`);
}
