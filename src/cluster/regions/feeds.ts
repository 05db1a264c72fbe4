import { derived } from '../../base/collections/index.ts';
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

/** The feeds of a map by their ids. The feeds of a table end when its deletion begins. */
export const feedsOf = derived((map: ClusterMap): ReadonlyMap<number, Feed> => {
  const all = lookupOf(map.tables).replicated().flatMap(feedsOfTable);
  return new Map(all.map((feed) => [feed.peer.feed, feed]));
});

export function feedsOfTable(table: Table): readonly Feed[] {
  const { replication, status } = table;
  return replication && status !== 'DELETING'
    ? replication.peers.map((peer) => ({ table, replication, peer }))
    : [];
}
