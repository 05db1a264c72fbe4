import { compareBytes } from '../../../base/bytes/index.ts';
import { type Item, JsonList, PAGE_STEPS_MAX, type Projection } from '../../../state/item/index.ts';
import type { Call } from '../call.ts';
import { type Cost, readUnits, sumOfCosts } from '../encode/capacity.ts';
import type { PlannedFilter } from '../plan/filter.ts';
import type { KeyRange } from '../plan/key-conditions.ts';
import { type FetchedPage, fetchPage } from '../plan/page.ts';
import { PAGE_BYTES_MAX } from '../plan/page-limits.ts';
import { segmentRange } from '../plan/scan-segment.ts';
import { hasPages, type Source } from '../plan/source.ts';
import { restOfQuery, restOfScan } from '../plan/start-key.ts';
import type { KeyRead } from './key-reads.ts';
import type { Position } from './next-token.ts';

/** Ranges that one page reads, so that it takes a bounded time (B5). */
const READS_OF_PAGE = 10;

const WHOLE = { segment: 0, totalSegments: 1 };

export interface PageOptions {
  readonly limit: number | undefined;
  readonly consistent: boolean;
}

interface StatementPage {
  readonly items: JsonList;
  /** Where the next page begins. Undefined: there is none. */
  readonly next: Position | undefined;
  readonly cost: Cost;
}

interface ScanPlan {
  readonly filter: PlannedFilter;
  readonly projection: Projection | undefined;
}

/** Reads one page of everything. Rejects with an ApiError. */
export async function scanPage(
  call: Call,
  source: Source,
  plan: ScanPlan,
  options: PageOptions,
  start: Position | undefined,
): Promise<StatementPage> {
  const whole = segmentRange(source.id, WHOLE.segment, WHOLE.totalSegments);
  const range = start?.after ? restOfScan(source, whole, start.after, WHOLE) : whole;
  const request = { range, goesOn: true, reverse: false, ...plan, ...options };
  const { items, lastKey, cost } = await fetchPage(call, source, request);
  return { items, next: lastKey && { read: 0, after: lastKey }, cost };
}

interface QueryPlan {
  readonly reads: readonly KeyRead[];
  readonly reverse: boolean;
  readonly projection: Projection | undefined;
}

/**
 * Reads one page of several ranges, one after the other. It ends at the limit, with 1 MB, when its
 * budget of work is used up, or after a number of ranges. Each range costs a read of its own. Rejects with an ApiError.
 */
export async function queryPage(
  call: Call,
  source: Source,
  { reads, reverse, projection }: QueryPlan,
  { limit = Number.POSITIVE_INFINITY, consistent }: PageOptions,
  start: Position = { read: 0, after: undefined },
): Promise<StatementPage> {
  const pages: FetchedPage[] = [];
  let next: Position = start;
  let scanned = 0;
  let bytes = 0;
  let steps = 0;
  while (next.read < reads.length && pages.length < READS_OF_PAGE) {
    if (scanned >= limit || bytes >= PAGE_BYTES_MAX || steps >= PAGE_STEPS_MAX) break;
    const { range, filter, hasSortCondition } = reads[next.read] as KeyRead;
    const rest = (after: Item | undefined): KeyRange =>
      after ? restOfQuery(source, range, hasSortCondition, after, reverse) : range;
    const page = await fetchPage(call, source, {
      range: rest(next.after),
      goesOn: hasPages(source),
      reverse,
      filter,
      projection,
      limit: limit - scanned,
      consistent,
      bytesBefore: bytes,
      stepsBefore: steps,
    });
    pages.push(page);
    scanned += page.scannedCount;
    bytes += page.bytesRead;
    steps += page.steps;
    // A page may end with the last key that its range can have.
    const hasMore = page.lastKey !== undefined && !isEmpty(rest(page.lastKey));
    next = hasMore
      ? { read: next.read, after: page.lastKey }
      : { read: next.read + 1, after: undefined };
  }
  return {
    items: JsonList.join(pages.map(({ items }) => items)),
    next: next.read < reads.length ? next : undefined,
    cost:
      pages.length > 0
        ? pages.map(({ cost }) => cost).reduce(sumOfCosts)
        : readUnits(0, consistent),
  };
}

function isEmpty({ from, to }: KeyRange): boolean {
  return compareBytes(from, to) >= 0;
}
