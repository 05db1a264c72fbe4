import { equalBytes } from '../../../base/bytes/index.ts';
import type { Monitor } from '../../../base/monitor/index.ts';
import type {
  ClusterMap,
  ControllerState,
  GroupId,
  HeldShard,
  Holdings,
  KeyAttribute,
  KeyCandidates,
  MapVersion,
  TableId,
} from '../../../state/controller/index.ts';
import {
  decodeStoredItem,
  encodeKeyValue,
  type Item,
  splitStorageKey,
} from '../../../state/item/index.ts';
import { itemsOf, type Shard } from '../../../state/store/index.ts';
import type { DataReplica, Replicas } from '../hosting/replicas.ts';
import { type MissingShards, missingShards } from '../report/holes.ts';
import { type IndivisibleShard, indivisibleShards } from '../report/large-partitions.ts';

// A recovery asks the nodes that are left for everything that they know about the map and the shards (C10).

/** The number of items of a shard that are sampled to infer the table's key schema. */
const SAMPLE_ITEMS = 16;

export interface InventoryRequest {
  /** Asks for the map that the node has in memory. */
  readonly map?: true;
  /** Asks for the state of the controller's replica, and whether its history has another map under the number of this one. */
  readonly controller?: MapVersion;
  /** Asks for the holdings of these groups, with the keys of the tables after `lastKnownTable`. */
  readonly holdings?: { readonly groups: readonly GroupId[]; readonly lastKnownTable: TableId };
  /** Asks for the shards that the groups which the node leads should have and lack. */
  readonly missing?: true;
  /** Asks for the shards of those groups that are too large and cannot split. Any number will do. */
  readonly splitBytes?: number;
}

export interface Inventory {
  readonly map?: ClusterMap | undefined;
  readonly controller?: { readonly state: ControllerState; readonly diverges: boolean } | undefined;
  readonly holdings: readonly ReplicaHoldings[];
  readonly missing: readonly MissingShards[];
  readonly indivisible?: readonly IndivisibleShard[];
}

export interface ReplicaHoldings extends Holdings {
  /** The index of the last entry that the replica has applied. */
  readonly applied: number;
  /** Whether the replica leads and has applied all entries of earlier terms. */
  readonly isCurrent: boolean;
}

export function inventoryHere(
  replicas: Replicas,
  map: ClusterMap,
  monitor: Pick<Monitor, 'largeKeys'>,
  request: InventoryRequest,
): Inventory {
  const machine = replicas.controller?.machine;
  const { groups = [], lastKnownTable = 0 } = request.holdings ?? {};
  const { controller: known, splitBytes } = request;
  const led = [...replicas.allData()].filter(({ replica }) => replica.isCurrent);
  return {
    map: request.map && map,
    controller: known &&
      machine && { state: machine.state, diverges: machine.recent.contradicts(known) },
    missing: (request.missing ? led : []).flatMap(({ replica: { group }, machine: data }) => {
      const shards = missingShards(map, group, data);
      return shards ? { group, shards } : [];
    }),
    ...(splitBytes !== undefined && {
      indivisible: indivisibleShards(monitor.largeKeys()),
    }),
    holdings: groups.flatMap((group) => {
      const held = replicas.data(group);
      return held ? holdingsOf(held, lastKnownTable) : [];
    }),
  };
}

function holdingsOf(held: DataReplica, lastKnownTable: TableId): ReplicaHoldings {
  const { replica, machine } = held;
  const describe = (shard: Readonly<Shard>): HeldShard => {
    const { id, table, epoch, hashStart, hashEnd, state, items, settings, readers } = shard;
    const keys = table > lastKnownTable ? keysIn(held, id) : undefined;
    const isMoving = readers.move !== undefined;
    return { id, table, epoch, hashStart, hashEnd, state, isMoving, items, settings, keys };
  };
  return {
    group: replica.group,
    config: machine.config,
    shards: [...machine.shards()].map(describe),
    dropped: machine.dropped,
    applied: replica.state.appliedIndex,
    isCurrent: replica.isCurrent,
  };
}

function keysIn({ replica, machine }: DataReplica, shard: number): KeyCandidates | undefined {
  let found: KeyCandidates | undefined;
  let left = SAMPLE_ITEMS;
  for (const { key, json } of machine.query(itemsOf(shard), replica.state)) {
    const { partition, sort } = splitStorageKey(key);
    const item = decodeStoredItem(json);
    found = {
      partition: attributesWith(partition, item, found?.partition),
      sort: sort.length > 0 ? attributesWith(sort, item, found?.sort) : undefined,
    };
    if (--left === 0) break;
  }
  return found;
}

/** The attributes of an item that have this encoded value, and are among the candidates if there are any yet. */
function attributesWith(
  encoded: Uint8Array,
  item: Item,
  candidates: readonly KeyAttribute[] | undefined,
): KeyAttribute[] {
  return [...item].flatMap(([name, value]) => {
    const { type } = value;
    if (type !== 'S' && type !== 'N' && type !== 'B') return [];
    const isCandidate = candidates?.some((key) => key.name === name && key.type === type) ?? true;
    return isCandidate && equalBytes(encodeKeyValue(value), encoded) ? { name, type } : [];
  });
}
