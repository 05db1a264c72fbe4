import { archiveState } from './archive-state.ts';
import { awaitDelivery } from './await-delivery.ts';
import { feedState } from './feed-state.ts';
import { findPosition } from './find-position.ts';
import type { QueryKind } from './query.ts';
import { readFencedChanges } from './read-changes.ts';
import { readItem } from './read-item.ts';
import { readPage } from './read-page.ts';
import { readPart } from './read-part.ts';
import { readRecordPage } from './read-records.ts';
import { readItemsTogether } from './read-versions.ts';
import { regionVersions } from './region-versions.ts';
import { searchVectors } from './search-vectors.ts';
import { statistics } from './statistics.ts';

/** Every kind of query that a node can send to a data group. */
const KINDS = [
  readItem,
  readPage,
  searchVectors,
  readItemsTogether,
  statistics,
  readRecordPage,
  findPosition,
  readPart,
  readFencedChanges,
  awaitDelivery,
  archiveState,
  feedState,
  regionVersions,
];

type ListedKind = (typeof KINDS)[number];
export type QueryRequest = ReturnType<ListedKind['read']>;
export type QueryReply = ReturnType<ListedKind['reply']['read']>;

/** Each kind is given requests of its own kind only, which the type of a table cannot express. */
export type AnyQueryKind = QueryKind<QueryRequest, QueryReply>;

export const QUERY_KINDS = KINDS as readonly unknown[] as readonly AnyQueryKind[];

const BY_NAME = new Map(QUERY_KINDS.map((kind) => [kind.kind, kind]));

export function queryKindOf(request: QueryRequest): AnyQueryKind {
  return BY_NAME.get(request.kind) as AnyQueryKind;
}
