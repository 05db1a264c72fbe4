import { hash32, hexU32, utf8 } from '../../base/bytes/index.ts';
import { derived } from '../../base/collections/index.ts';
import {
  HINT_BYTES_MAX,
  type HintedRange,
  type HintedRoute,
  hintText,
  NO_ROUTE,
} from '../../base/hints/index.ts';
import type { GroupId, NodeName, TableId } from '../../state/controller/index.ts';
import { hashAfter, hashOfBound, hashToHex } from '../../state/item/index.ts';
import type { ClusterClient } from './cluster-client.ts';
import { lastPositionOf, type Route } from './routing-table.ts';
import type { Hints, UsedKey } from './types.ts';

/** The shards that are looked at for one hint. They are several times as many as fit into it, since some are left out. */
const SHARDS_EXAMINED_MAX = 256;

type HintedShard = Pick<Route['shard'], 'group' | 'hashStart' | 'hashEnd'>;

/**
 * Tells clients where the keys of a table are served (FO5).
 *
 * A version stands for a table, the replicas of a group and its leader, and all nodes compute the same. It says nothing of ranges, since a
 * split within a group changes no route. Only replicas know their leader for certain. Any other node accepts a version with any leader, so
 * that its guess does not replace what the client has learned from a replica.
 */
export class RouteHints implements Hints {
  readonly #client: ClusterClient;

  constructor(client: ClusterClient) {
    this.#client = client;
  }

  hintFor(key: UsedKey, version: string, mayUseAllKeys: () => boolean): string | undefined {
    const { routing, cluster, leaders } = this.#client;
    const routes = routing.routes(key.table);
    const position = lastPositionOf(routes, key.hash);
    const group = routes[position]?.shard.group;
    if (group === undefined) return undefined;
    // Only the leader responds to a write, so that the last one to respond is up to date.
    const leader = cluster.leaderOf(group) ?? (key.isWrite ? leaders.lastHeard(group) : undefined);
    const current = versionOf(key.table, routing.replicas(group), leader);
    if (leader === undefined ? version.startsWith(current) : version === current) return undefined;
    const leaderOf = (other: GroupId) => {
      const known = other === group ? leader : cluster.leaderOf(other);
      const mayGuess = other === group || version === NO_ROUTE;
      return known ?? (mayGuess ? this.#likelyLeader(other) : undefined);
    };
    // The bounds of shards are hashes of keys, which may be those of other tenants.
    const hashStart = hashToHex(key.hash);
    const own = { group, hashStart, hashEnd: hashAfter(hashStart) };
    return this.#write(key, mayUseAllKeys() ? outwardsFrom(position, routes) : [own], leaderOf);
  }

  /** Takes as many of the shards as fit, but none for whose group `leaderOf` has no leader. */
  #write(
    { table, attributes }: UsedKey,
    shards: readonly HintedShard[],
    leaderOf: (group: GroupId) => NodeName | undefined,
  ): string | undefined {
    const key = attributes.map(({ name, type }) => ({ name, type }));
    const routes = new Map<GroupId, HintedRoute & { readonly ranges: HintedRange[] }>();
    let bytes = hintText({ id: table, key, routes: [] }).length;
    for (const shard of shards) {
      const { group } = shard;
      // Clients know only hashes, and refuse an empty range. They send a key that spans shards to the last of them.
      const range = [hashOfBound(shard.hashStart), hashOfBound(shard.hashEnd)] as const;
      if (range[0] === range[1]) continue;
      const known = routes.get(group);
      const route = known ?? this.#emptyRoute(table, group, leaderOf(group));
      if (!route) continue;
      bytes += JSON.stringify(range).length + 1 + (known ? 0 : JSON.stringify(route).length);
      if (bytes > HINT_BYTES_MAX) break;
      route.ranges.push(range);
      routes.set(group, route);
    }
    return routes.size > 0 ? hintText({ id: table, key, routes: [...routes.values()] }) : undefined;
  }

  #emptyRoute(table: TableId, group: GroupId, leader: NodeName | undefined) {
    if (leader === undefined) return undefined;
    const replicas = this.#client.routing.replicas(group);
    const nodes = [leader, ...replicas.filter((node) => node !== leader)];
    return { version: versionOf(table, replicas, leader), nodes, ranges: [] as HintedRange[] };
  }

  /** A group is led by its first replica whenever that one is fit. */
  #likelyLeader(group: GroupId): NodeName | undefined {
    const { routing, cluster } = this.#client;
    const replicas = routing.replicas(group);
    return replicas.find((node) => node === cluster.self || cluster.isFit?.(node)) ?? replicas[0];
  }
}

function outwardsFrom(position: number, routes: readonly Route[]): HintedShard[] {
  const count = Math.min(routes.length, SHARDS_EXAMINED_MAX);
  return Array.from({ length: count }, (_, i) => {
    const step = i % 2 === 0 ? -i / 2 : (i + 1) / 2;
    return (routes[(position + step + routes.length) % routes.length] as Route).shard;
  });
}

/** The routing table has the same array for a group as long as its record is unchanged. */
const replicaSetOf = derived((replicas: readonly NodeName[]) => {
  const sorted = replicas.toSorted();
  return { sorted, hash: hash32(utf8(sorted.join(' ')), 0) };
});

/** Without a leader, this is the beginning that all versions for these replicas have. */
function versionOf(
  table: TableId,
  replicas: readonly NodeName[],
  leader: NodeName | undefined,
): string {
  const set = replicaSetOf(replicas);
  const beginning = hexU32((set.hash + table) >>> 0);
  // A leader that is about to leave the group is not among its replicas any more, and gets the digit 0.
  return leader === undefined ? beginning : beginning + (set.sorted.indexOf(leader) + 1);
}
