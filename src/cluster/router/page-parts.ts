import { compareBytes, type Hash64, readU32 } from '../../base/bytes/index.ts';
import type { TableId } from '../../state/controller/index.ts';
import {
  boundKey,
  hashBound,
  JsonList,
  legiblePartition,
  type PageOperation,
  type PageOutcome,
  tableEnd,
} from '../../state/item/index.ts';
import type { RetryState } from './retry-state.ts';
import { findRouteIndex, type Route, type RoutingTable } from './routing-table.ts';

/**
 * The length of the id of the table and the hash of the partition key (u64), with which every
 * storage key begins.
 */
const PLACE_BYTES = hashBound(0, { high: 0, low: 0 }).length;

/**
 * The part of a page's range that lies in one shard: storage keys, `from` inclusive, `to`
 * exclusive.
 */
export interface ShardRange {
  readonly route: Route;
  readonly from: Uint8Array;
  readonly to: Uint8Array;
}

type ReadRange = Pick<PageOperation, 'from' | 'to' | 'reverse' | 'index'>;

/** The part of a page that one shard returned, and the range that it was asked for. */
export interface PagePart {
  readonly kind: 'part';
  readonly page: PageOutcome;
  readonly from: Uint8Array;
  readonly to: Uint8Array;
}

/**
 * Limits the operation to the range of the table. Undefined if nothing is left, so that nothing has
 * to be read.
 */
export function withinTable(table: TableId, operation: PageOperation): PageOperation | undefined {
  const id = idInKeys(table, operation);
  const from = maxKey(operation.from, hashBound(id, { high: 0, low: 0 }));
  const to = earlier(operation.to, tableEnd(id));
  return compareBytes(from, to) < 0 ? { ...operation, from, to } : undefined;
}

/**
 * The hash that all keys of the range have, as in a Query; undefined if the range has keys with
 * different hashes.
 */
export function onlyHash(from: Uint8Array, to: Uint8Array): Hash64 | undefined {
  if (from.length < PLACE_BYTES || to.length < PLACE_BYTES) return undefined;
  for (let i = 0; i < PLACE_BYTES; i++) if (from[i] !== to[i]) return undefined;
  return { high: readU32(from, PLACE_BYTES - 8), low: readU32(from, PLACE_BYTES - 4) };
}

/** The partition key of a Query. */
export function onlyPartition({ from, to }: Pick<PageOperation, 'from' | 'to'>) {
  return from.length > PLACE_BYTES && onlyHash(from, to) ? legiblePartition(from) : undefined;
}

/**
 * The first part of the range in the direction of the page; undefined if no shard has any of it.
 */
export function firstPiece(
  routes: readonly Route[],
  table: TableId,
  operation: ReadRange,
): ShardRange | undefined {
  const id = idInKeys(table, operation);
  const { reverse } = operation;
  const first = reverse ? operation.to : operation.from;
  let at = findRouteIndex(routes, (start) => compareBytes(boundKey(id, start), first) <= 0);
  for (let route = routes[at]; route; route = routes[reverse ? --at : ++at]) {
    const from = maxKey(operation.from, boundKey(id, route.start));
    const to = earlier(operation.to, route.end ? boundKey(id, route.end) : tableEnd(id));
    if (compareBytes(from, to) < 0) return { route, from, to };
  }
  return undefined;
}

/** The piece for the next attempt of a read. It is to a range what `shardOf` is to a key. */
export function pieceFor(
  routing: RoutingTable,
  table: TableId,
  range: ReadRange,
  attempts: RetryState,
): ShardRange | undefined {
  const piece = firstPiece(routing.routes(table), table, range);
  attempts.changes(piece?.route.changes ?? false);
  return attempts.asksSuccessor ? firstPiece(routing.upcoming(table), table, range) : piece;
}

/** The operation for the range beyond a piece; undefined if there is none. */
export function restAfter(
  operation: PageOperation,
  piece: Pick<ShardRange, 'from' | 'to'>,
): PageOperation | undefined {
  const [from, to] = operation.reverse ? [operation.from, piece.from] : [piece.to, operation.to];
  return compareBytes(from, to) < 0 ? { ...operation, from, to } : undefined;
}

/** The rest of a page after a part; undefined if the page is full or its range is done. */
export function afterPiece(operation: PageOperation, part: PagePart): PageOperation | undefined {
  const { lastKey, scannedCount, bytesRead, work } = part.page;
  const rest = lastKey ? undefined : restAfter(operation, part);
  return (
    rest && {
      ...rest,
      limit: rest.limit - scannedCount,
      maxBytes: rest.maxBytes - bytesRead,
      budget: rest.budget && rest.budget - (work?.steps ?? 0),
    }
  );
}

/** Joins the parts of a page. Without any, the page is empty. */
export function joinPages(pages: readonly PageOutcome[]): PageOutcome {
  const only = pages[0];
  if (only && pages.length === 1) return only;
  const sum = (value: (page: PageOutcome) => number) =>
    pages.reduce((total, page) => total + value(page), 0);
  const fetched = {
    bytes: sum((page) => page.fetched?.bytes ?? 0),
    units: sum((page) => page.fetched?.units ?? 0),
  };
  const work = pages.at(-1)?.work;
  return {
    items: JsonList.join(pages.map(({ items }) => items)),
    count: sum(({ count }) => count),
    scannedCount: sum(({ scannedCount }) => scannedCount),
    bytesRead: sum(({ bytesRead }) => bytesRead),
    lastKey: pages.at(-1)?.lastKey,
    fetched: fetched.units > 0 ? fetched : undefined,
    work: work && { ...work, steps: sum((page) => page.work?.steps ?? 0) },
  };
}

/** The table id in the storage keys of the page. An index has another one than its table, and the same shards. */
function idInKeys(table: TableId, { index }: ReadRange): TableId {
  return index?.id ?? table;
}

function maxKey(a: Uint8Array, b: Uint8Array): Uint8Array {
  return compareBytes(a, b) >= 0 ? a : b;
}

function earlier(a: Uint8Array, b: Uint8Array): Uint8Array {
  return compareBytes(a, b) <= 0 ? a : b;
}
