import type { Hash64 } from '../../base/bytes/index.ts';
import { derived } from '../../base/collections/index.ts';
import {
  type ClusterMap,
  type GroupId,
  type GroupRecord,
  lookupOf,
  type NodeName,
  recordChanges,
  recordWith,
  type ShardRecord,
  successors,
  type Table,
  type TableId,
} from '../../state/controller/index.ts';
import { type Bound, compareHash, isBelow, parseBound } from '../../state/item/index.ts';

export interface Route {
  readonly shard: ShardRecord;
  readonly start: Bound;
  /** Exclusive; undefined for the last shard of the table. */
  readonly end: Bound | undefined;
  /** Whether the shard moves, splits or merges. Then its successors may already be served. */
  readonly changes: boolean;
}

/** The routes of one version of a table's shards. They are made when they are first needed, from those of an older version. */
interface Routes {
  readonly shards: Table['shards'];
  readonly now: readonly Route[];
  /** The routes as they will be after all changes in progress. */
  upcoming?: readonly Route[];
}

const NO_ROUTES: Routes = { shards: [], now: [], upcoming: [] };

/**
 * An index of one map. Records that have not changed are the same objects in the next map, so that what follows from them is kept with
 * them: a cluster may have thousands of tables, of which one has changed.
 */
export class RoutingTable {
  readonly map: ClusterMap;
  /** The tables that were asked for. */
  readonly #byName = new Map<string, Table>();

  /** Shared with the routing tables of older maps. */
  readonly #routes: Map<TableId, Routes>;

  constructor(map: ClusterMap, older?: RoutingTable) {
    this.map = map;
    this.#routes = older ? older.#routes : new Map();
    for (const id of older ? recordChanges(older.map.tables, map.tables).gone : [])
      this.#routes.delete(id);
  }

  table(name: string): Table | undefined {
    const known = this.#byName.get(name);
    if (known) return known;
    const table = lookupOf(this.map.tables).named(name);
    if (table) this.#byName.set(table.spec.name, table);
    return table;
  }

  /**
   * The shards of a table in the order of their hashes; empty if the map does not have the table.
   */
  routes(table: TableId): readonly Route[] {
    return this.#routesOf(table).now;
  }

  /** The shards that the table will have after all changes in progress. */
  upcoming(table: TableId): readonly Route[] {
    const routes = this.#routesOf(table);
    const { shards, now } = routes;
    routes.upcoming ??= now.some(({ changes }) => changes)
      ? routesOf(successors(shards), now)
      : now;
    return routes.upcoming;
  }

  #routesOf(id: TableId): Routes {
    const shards = recordWith(this.map.tables, id)?.shards;
    if (!shards) return NO_ROUTES;
    const known = this.#routes.get(id);
    if (known?.shards === shards) return known;
    const routes = { shards, now: routesOf(shards, known?.now ?? []) };
    this.#routes.set(id, routes);
    return routes;
  }

  /** The entry of a global index needs its storage key, since a partition key may span shards there. */
  route(table: TableId, hash: Hash64, key?: Uint8Array): Route | undefined {
    return routeIn(this.routes(table), hash, key);
  }

  /** The last shard that has keys with this hash. It serves for estimates, and must not decide where a key is read or written. */
  lastRoute(table: TableId, hash: Hash64): Route | undefined {
    const routes = this.routes(table);
    return routes[lastPositionOf(routes, hash)];
  }

  upcomingRoute(table: TableId, hash: Hash64): Route | undefined {
    return routeIn(this.upcoming(table), hash);
  }

  /** The nodes with a replica of the group. The preferred leader comes first. */
  replicas(group: GroupId): readonly NodeName[] {
    const record = recordWith(this.map.groups, group);
    return record ? nodesOf(record) : [];
  }
}

/** Takes the route of each unchanged shard from the older ones. */
function routesOf(shards: Table['shards'], older: readonly Route[]): readonly Route[] {
  let at = 0;
  return shards.map((shard) => {
    for (let old = older[at]; old; old = older[++at]) {
      if (old.shard === shard) return older[at++] as Route;
      if (old.shard.hashStart >= shard.hashStart) break;
    }
    return new LazyRoute(shard);
  });
}

const nodesOf = derived(({ replicas }: GroupRecord) => replicas.map(({ node }) => node));

function routeIn(routes: readonly Route[], hash: Hash64, key?: Uint8Array): Route | undefined {
  return routes[findRouteIndex(routes, (start) => !isBelow(start, hash, key))];
}

/** The position of {@link RoutingTable.lastRoute}. */
export function lastPositionOf(routes: readonly Route[], hash: Hash64): number {
  return findRouteIndex(routes, (start) => compareHash(start, hash) <= 0);
}

/** The position of the last route whose start is reached; 0 if there is none. */
export function findRouteIndex(
  routes: readonly Route[],
  isReached: (start: Bound) => boolean,
): number {
  let low = 0;
  let high = routes.length - 1;
  while (low < high) {
    const middle = (low + high + 1) >>> 1;
    if (isReached((routes[middle] as Route).start)) low = middle;
    else high = middle - 1;
  }
  return low;
}

/** A node may use only few of the routes of a wide table, so that their bounds are parsed on demand. */
class LazyRoute implements Route {
  readonly shard: ShardRecord;
  #start: Bound | undefined;
  #end: Bound | undefined;

  constructor(shard: ShardRecord) {
    this.shard = shard;
  }

  get start(): Bound {
    this.#start ??= parseBound(this.shard.hashStart);
    return this.#start;
  }

  get end(): Bound | undefined {
    const { hashEnd } = this.shard;
    if (hashEnd !== '') this.#end ??= parseBound(hashEnd);
    return this.#end;
  }

  get changes(): boolean {
    return this.shard.movingTo !== 0 || this.shard.becomes !== undefined;
  }
}
