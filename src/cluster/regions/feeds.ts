import {
  type ClusterMap,
  lookupOf,
  type ReplicaPeer,
  type Table,
  type TableReplication,
} from '../../state/controller/index.ts';

/** The changes of one table for one other region. */
export interface Feed {
  readonly table: Table;
  readonly replication: TableReplication;
  readonly peer: ReplicaPeer;
}

const FEEDS = new WeakMap<ClusterMap, ReadonlyMap<number, Feed>>();

/** The feeds of a map by their ids. The feeds of a table end when its deletion begins. */
export function feedsOf(map: ClusterMap): ReadonlyMap<number, Feed> {
  let feeds = FEEDS.get(map);
  if (!feeds) {
    const all = lookupOf(map.tables).replicated().flatMap(feedsOfTable);
    feeds = new Map(all.map((feed) => [feed.peer.feed, feed]));
    FEEDS.set(map, feeds);
  }
  return feeds;
}

export function feedsOfTable(table: Table): readonly Feed[] {
  const { replication, status } = table;
  return replication && status !== 'DELETING'
    ? replication.peers.map((peer) => ({ table, replication, peer }))
    : [];
}
