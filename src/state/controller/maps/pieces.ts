import type { HashRange } from '../../item/index.ts';
import { recordChanges, recordWith } from '../records.ts';
import { type ListChanges, type ListKey, listChanges } from '../sorted-lists.ts';
import type { ClusterMap, GroupId, SegmentRecord, Stream, Table } from '../types.ts';

// Some lists in a table or a stream grow with the number of its shards. Their elements are its **pieces**, and the record with these lists
// left empty is its **head**. Pieces are stored and sent apart from the head, so that the work of a change grows only with the change (C17).

/** A shard, a range of hashes for which a job is done, a segment, or a group that has records for an archive. */
export type Piece = HashRange | SegmentRecord | GroupId;

export function keyOfPiece(piece: Piece): ListKey {
  if (typeof piece === 'number') return piece;
  return 'hashStart' in piece ? piece.hashStart : piece.bornAt;
}

/** Returns what takes the place of a list. Its name is unique in the map, and is part of the stored format. */
export type Replacer = <P extends Piece>(name: string, pieces: readonly P[]) => readonly P[];

/** Returns the record with each of its lists replaced. */
export type Lists<R> = (record: R, replace: Replacer) => R;

export const tableLists: Lists<Table> = (table, replace) => {
  const { id, spec, shards, copies, archive, restore, replication } = table;
  const list: Replacer = (name, pieces) => replace(`table ${id} ${name}`, pieces);
  const globalIndexes = spec.globalIndexes?.map((index) =>
    index.filled ? { ...index, filled: list(`filled ${index.table}`, index.filled) } : index,
  );
  const peers = replication?.peers.map(({ copy, ...peer }) =>
    copy ? { ...peer, copy: { ...copy, done: list(`sent ${peer.feed}`, copy.done) } } : peer,
  );
  return {
    ...table,
    shards: list('shards', shards),
    ...(globalIndexes && { spec: { ...spec, globalIndexes } }),
    ...(copies && {
      copies: copies.map((copy) =>
        copy.done ? { ...copy, done: list(`copied ${copy.id}`, copy.done) } : copy,
      ),
    }),
    ...(archive && { archive: { ...archive, groups: list('archived', archive.groups) } }),
    ...(restore && { restore: { ...restore, loaded: list('loaded', restore.loaded) } }),
    ...(replication && peers && { replication: { ...replication, peers } }),
  };
};

export const streamLists: Lists<Stream> = (stream, replace) => ({
  ...stream,
  segments: replace(`stream ${stream.id} segments`, stream.segments),
});

export function withoutLists<R>(record: R, lists: Lists<R>): R {
  return lists(record, () => []);
}

/** The lists of a record by their names. */
export function listsOf<R>(record: R | undefined, lists: Lists<R>): Map<string, readonly Piece[]> {
  const all = new Map<string, readonly Piece[]>();
  if (record === undefined) return all;
  lists(record, (name, pieces) => {
    all.set(name, pieces);
    return pieces;
  });
  return all;
}

/** A list that differs between two maps. It counts as empty in a map that does not have it. */
export interface ChangedList extends ListChanges<Piece> {
  readonly name: string;
  readonly before: readonly Piece[];
  readonly after: readonly Piece[];
}

export function changedList(
  name: string,
  before: readonly Piece[] = [],
  after: readonly Piece[] = [],
): ChangedList[] {
  const { changed, gone } = listChanges(before, after, keyOfPiece);
  return changed.length + gone.length > 0 ? [{ name, before, after, changed, gone }] : [];
}

/** The lists that differ between two versions of a record. */
export function changedListsOf<R>(
  before: R | undefined,
  after: R | undefined,
  lists: Lists<R>,
): ChangedList[] {
  const [old, next] = [listsOf(before, lists), listsOf(after, lists)];
  return [...new Set([...old.keys(), ...next.keys()])].flatMap((name) =>
    changedList(name, old.get(name), next.get(name)),
  );
}

export function changedLists(before: ClusterMap, after: ClusterMap): ChangedList[] {
  const among = <R extends Table | Stream>(
    old: readonly R[],
    next: readonly R[],
    lists: Lists<R>,
  ) => {
    const { changed, gone } = recordChanges(old, next);
    return [...gone, ...changed.map(({ id }) => id)].flatMap((id) =>
      changedListsOf(recordWith(old, id), recordWith(next, id), lists),
    );
  };
  return [
    ...among(before.tables, after.tables, tableLists),
    ...among(before.streams ?? [], after.streams ?? [], streamLists),
  ];
}
