import { MalformedError } from '../../../base/bytes/index.ts';
import { type Identified, type RecordChanges, recordWith, withRecordChanges } from '../records.ts';
import { type ListChanges, type ListKey, withListChanges } from '../sorted-lists.ts';
import { withTableChanges } from '../tables/table-lookup.ts';
import type { AccessKey, ClusterMap, ConfigNumber, GroupRecord, Stream, Table } from '../types.ts';
import { EMPTY_MAP, type MapVersion } from './map-version.ts';
import { type Patch, patched } from './patches.ts';
import { keyOfPiece, type Lists, listsOf, type Piece, streamLists, tableLists } from './pieces.ts';

/** The lists of records in a map. */
export const RECORD_LISTS = ['groups', 'tables', 'keys', 'streams'] as const;

export type RecordList = (typeof RECORD_LISTS)[number];

/** A map without its records: its version, nodes, settings and the state of its backups. */
export type MapRest = Omit<ClusterMap, RecordList>;

export function restOf({ groups, tables, keys, streams, ...rest }: ClusterMap): MapRest {
  return rest;
}

/** The changes of a list of records or pieces. */
export interface ListDelta extends ListChanges<unknown> {
  readonly name: string;
}

/**
 * Turns the map `from` into the map `number`. If `from` is 0, this is the complete map. Tables and streams appear as their heads. A list
 * may be named several times, so that a delta can be cut into messages anywhere.
 */
export interface MapDelta extends MapVersion {
  readonly from: ConfigNumber;
  readonly rest: Patch | undefined;
  readonly lists: readonly ListDelta[];
}

/** Throws MalformedError if the delta does not apply to the map. */
export function withDelta(known: ClusterMap, { from, rest, lists }: MapDelta): ClusterMap {
  const before = from === 0 ? EMPTY_MAP : known;
  if (before.number !== from)
    throw new MalformedError(`changes of the map ${from} do not fit the map ${before.number}`);
  const joined = new Map<string, { changed: unknown[]; gone: ListKey[] }>();
  for (const { name, changed, gone } of lists) {
    const all = joined.getOrInsertComputed(name, () => ({ changed: [], gone: [] }));
    for (const element of changed) all.changed.push(element);
    for (const key of gone) all.gone.push(key);
  }
  const changesOf = <T, Key extends ListKey = number>(name: string) =>
    (joined.get(name) ?? { changed: [], gone: [] }) as ListChanges<unknown, unknown> as ListChanges<
      T,
      Key
    >;
  const completed = <R extends Identified>(
    name: RecordList,
    old: readonly R[],
    own: Lists<R>,
  ): RecordChanges<R> => {
    const { changed: heads, gone } = changesOf<R>(name);
    const changed = heads.map((head) => {
      const had = listsOf(recordWith(old, head.id), own);
      return own(head, <P extends Piece>(list: string) =>
        withListChanges((had.get(list) ?? []) as P[], changesOf<P, ListKey>(list), keyOfPiece),
      );
    });
    return { changed, gone };
  };
  const { groups, tables, keys: oldKeys = [], streams: oldStreams = [] } = before;
  const keys = withRecordChanges(oldKeys, changesOf<AccessKey>('keys'));
  const streams = withRecordChanges(
    oldStreams,
    completed<Stream>('streams', oldStreams, streamLists),
  );
  return {
    ...patched(restOf(before), rest),
    groups: withRecordChanges(groups, changesOf<GroupRecord>('groups')),
    tables: withTableChanges(tables, completed<Table>('tables', tables, tableLists)),
    ...(keys.length > 0 && { keys }),
    ...(streams.length > 0 && { streams }),
  };
}
