import { toHex, utf8Text } from '../../base/bytes/index.ts';
import {
  lookupOf,
  NO_TIMESTAMP,
  nextSettingsStep,
  type Table,
} from '../../state/controller/index.ts';
import { hashBound, hashFromHex } from '../../state/item/index.ts';
import {
  feedIdOf,
  itemJson,
  type ReplicatedChange,
  type VersionSlice,
  versionsAfter,
} from '../../state/store/index.ts';
import { unsettledIndexes } from '../check/global-indexes.ts';
import { dataReplicasOf, inspect } from '../invariants/inspect.ts';
import type { World } from '../world.ts';

export function tableIn(world: World, name: string): Table | undefined {
  return lookupOf(world.map?.tables ?? []).named(name);
}

/** The items and tombstones of a table as its leaders have them. Undefined: some shard is not served as the map says. */
export function versionsIn(world: World, name: string): ReplicatedChange[] | undefined {
  const table = tableIn(world, name);
  if (!table) return undefined;
  const feeds = table.replication?.peers.map(({ feed }) => feed) ?? [];
  const all: ReplicatedChange[] = [];
  for (const { id, group, hashStart } of table.shards) {
    const held = world.leader(group)?.node?.replicas.data(group);
    for (let next: Uint8Array | undefined = hashBound(table.id, hashFromHex(hashStart)); next; ) {
      const slice: VersionSlice | undefined =
        held &&
        inspect(held.machine, versionsAfter(id, feeds, NO_TIMESTAMP, next), held.replica.state);
      if (!slice) return undefined;
      all.push(...slice.changes);
      next = slice.next;
    }
  }
  return all;
}

/** Describes a region's pending work for a global table. At rest it has no feed with records, no copy and only retained tombstones. */
export function unsettledReplica(world: World, name: string): string[] {
  const table = tableIn(world, name);
  const versions = versionsIn(world, name);
  if (table?.status !== 'ACTIVE' || !versions || !world.isReady) return ['the table is not served'];
  const { members = [], peers = [], retention } = table.replication ?? {};
  const machines = dataReplicasOf(world).map(({ machine }) => machine);
  const segments = machines.flatMap(({ journal }) => [...journal.segments()]);
  return [
    ...members.flatMap(({ region, state }) =>
      state === 'creating' || state === 'leaving' ? `${region} is ${state}` : [],
    ),
    ...peers.flatMap(({ region, copy }) => (copy ? `a copy to ${region} goes on` : [])),
    ...(nextSettingsStep(table) ? ['the table lacks shared settings'] : []),
    ...(segments.some((one) => feedIdOf(one) !== undefined && one.bytes > 0)
      ? ['a feed has records']
      : []),
    ...(machines.some(({ ledger }) => ledger.lockCount > 0) ? ['items are locked'] : []),
    ...(versions.some(({ item, date }) => !item && date <= (retention?.after ?? date))
      ? ['tombstones are left']
      : []),
    ...(versions.some(({ isDeferred }) => isDeferred) ? ['an expiry is deferred'] : []),
    ...unsettledIndexes(world),
  ];
}

/** The keys for which the regions hold different items or timestamps, in words (U1). */
export function replicaDifferences(worlds: ReadonlyMap<string, World>, name: string): string[] {
  const formatChange = ({ timestamp, item }: ReplicatedChange) =>
    `${item ? utf8Text(itemJson(item)) : 'a tombstone'} of ${timestamp}`;
  // The table's id, with which a storage key begins, differs between regions.
  const regions = Array.from(worlds, ([region, world]) => ({
    region,
    texts: new Map(
      // Regions begin to retain tombstones at different thresholds.
      (versionsIn(world, name) ?? [])
        .filter(({ item }) => item || !tableIn(world, name)?.replication?.retention)
        .map((one) => [toHex(one.key.subarray(4)), formatChange(one)]),
    ),
  }));
  const keys = new Set(regions.flatMap(({ texts }) => [...texts.keys()]));
  return [...keys].flatMap((key) => {
    const isSame = regions.every(({ texts }) => texts.get(key) === regions[0]?.texts.get(key));
    return isSame
      ? []
      : `[U1] ${regions.map(({ region, texts }) => `${region} has ${texts.get(key) ?? 'nothing'}`).join(', ')}`;
  });
}
