import { compareBytes } from '../../../base/bytes/index.ts';
import { type Failure, onlyPartition, type Page } from '../../../cluster/router/index.ts';
import type { Table } from '../../../state/controller/index.ts';
import {
  encodeAttributeMap,
  type Item,
  JsonList,
  PAGE_STEPS_MAX,
  type PageOperation,
  type Projection,
  tooMuchWork,
} from '../../../state/item/index.ts';
import type { Call } from '../call.ts';
import { JsonBody } from '../encode/body.ts';
import {
  type Cost,
  consumedCapacity,
  indexCost,
  type ReturnConsumedCapacity,
  readUnits,
  sumOfCosts,
} from '../encode/capacity.ts';
import { ApiError, validationError } from '../errors.ts';
import { onlyError } from '../validate/violations.ts';
import { charge, withinLimits } from './charges.ts';
import type { PlannedFilter } from './filter.ts';
import type { KeyRange } from './key-conditions.ts';
import { NO_LIMIT, PAGE_BYTES_MAX } from './page-limits.ts';
import { isGlobal, lastKeyOf, planRead, type Source } from './source.ts';
import { isLastOf } from './start-key.ts';
import { failureError } from './table.ts';

/** Parameters that Query and Scan have in common. */
interface PageParameters {
  readonly TableName: string;
  readonly IndexName: string | undefined;
  readonly Select: Select | undefined;
  readonly Limit: number | undefined;
  readonly ConsistentRead: boolean | undefined;
  readonly ReturnConsumedCapacity: ReturnConsumedCapacity | undefined;
  readonly ProjectionExpression: string | undefined;
  readonly AttributesToGet: readonly string[] | undefined;
}

type Select = 'SPECIFIC_ATTRIBUTES' | 'COUNT' | 'ALL_ATTRIBUTES' | 'ALL_PROJECTED_ATTRIBUTES';

/** Checks that Select fits the projection. Throws ValidationException. */
export function checkSelect(input: PageParameters): void {
  const { Select: select, ProjectionExpression: expression, AttributesToGet: names } = input;
  if (select === undefined) return;
  const projection =
    expression !== undefined
      ? 'ProjectionExpression'
      : names !== undefined
        ? 'AttributesToGet'
        : undefined;
  if (select === 'SPECIFIC_ATTRIBUTES') {
    if (projection !== undefined) return;
    throw onlyError(
      'Must specify the AttributesToGet or ProjectionExpression when choosing to get SPECIFIC_ATTRIBUTES',
    );
  }
  if (projection !== undefined) {
    const chosen = select === 'COUNT' ? 'only the Count' : select;
    throw onlyError(`Cannot specify the ${projection} when choosing to get ${chosen}`);
  }
  if (select === 'ALL_PROJECTED_ATTRIBUTES' && input.IndexName === undefined) {
    throw onlyError('ALL_PROJECTED_ATTRIBUTES can be used only when Querying using an IndexName');
  }
}

interface PlannedPage {
  readonly range: KeyRange;
  /** Whether the response has the last key, from which another page can continue. */
  readonly goesOn: boolean;
  /** A page that reaches the far bound of the range is the last one. */
  readonly endsAtBound?: boolean | undefined;
  /** Set if DynamoDB scans: the number of segments, of which the range is one. */
  readonly segments?: number | undefined;
  readonly reverse: boolean;
  readonly filter: PlannedFilter;
  readonly projection: Projection | undefined;
  /** The read is consistent, and first waits until the global indexes have all writes of the table. */
  readonly awaitsIndex?: boolean;
}

/** Reads one page and makes the response. Rejects with an ApiError. */
export async function readPage(
  call: Call,
  input: PageParameters,
  source: Source,
  plan: PlannedPage,
): Promise<Uint8Array> {
  const { Select: select, TableName: name, ReturnConsumedCapacity: asked } = input;
  const request = {
    range: plan.range,
    goesOn: plan.goesOn,
    endsAtBound: plan.endsAtBound,
    segments: plan.segments,
    reverse: plan.reverse,
    filter: plan.filter,
    projection: plan.projection,
    select,
    limit: input.Limit,
    consistent: plan.awaitsIndex || (input.ConsistentRead ?? false),
  };
  const page = await paidPage(call, source, plan.range, async () => {
    // This asks every shard of the table, which a request over its limit must not cause.
    if (plan.awaitsIndex && !(await call.database.awaitIndexes(source.table)))
      throw new ApiError('ThrottlingException', 'The index is behind its table');
    return fetchPage(call, source, request);
  });
  return new JsonBody(select === 'COUNT' ? undefined : page.items)
    .member('Count', page.count)
    .member('ScannedCount', page.scannedCount)
    .raw('LastEvaluatedKey', page.lastKey && encodeAttributeMap(page.lastKey))
    .member('ConsumedCapacity', consumedCapacity(asked, name, page.cost))
    .finish();
}

/** Reads the page of a request within the limits, and charges its cost. `range` is undefined if the page may have several. */
export function paidPage<Read extends { readonly cost: Cost }>(
  call: Call,
  source: Source,
  range: KeyRange | undefined,
  read: () => Promise<Read>,
): Promise<Read> {
  const key = { partition: call.leases && range && onlyPartition(range) };
  return withinLimits(call, 'read', [{ table: source.reads, key }], async () => {
    const page = await read();
    charge(call, source.table, 'read', page.cost);
    return page;
  });
}

interface PageRequest extends PlannedPage {
  readonly select?: Select | undefined;
  readonly limit: number | undefined;
  readonly consistent: boolean;
  /** The part of the page that other reads have filled. */
  readonly bytesBefore?: number;
  readonly stepsBefore?: number;
  /** Set if the range is read ahead of its turn, so that the request goes on if the read is refused. */
  readonly isAhead?: boolean;
}

export interface FetchedPage extends Pick<Page, 'items' | 'count' | 'scannedCount' | 'bytesRead'> {
  /** The key attributes at which the page ended, if the range may have more. */
  readonly lastKey: Item | undefined;
  readonly cost: Cost;
  /** The work that it took (item/work.ts). */
  readonly steps: number;
}

/** Reads one page. Rejects with an ApiError. */
export async function fetchPage(
  call: Call,
  source: Source,
  plan: PageRequest,
): Promise<FetchedPage> {
  const { select, limit, consistent, bytesBefore = 0, stepsBefore = 0 } = plan;
  const read = planRead(source, { select, projection: plan.projection });
  const page = await pageOf(
    call,
    source.reads,
    {
      from: plan.range.from,
      to: plan.range.to,
      limit: Math.min(limit ?? NO_LIMIT, NO_LIMIT),
      maxBytes: PAGE_BYTES_MAX - bytesBefore,
      reverse: plan.reverse,
      countOnly: select === 'COUNT',
      filter: plan.filter.condition,
      ...read,
      budget: PAGE_STEPS_MAX - stepsBefore,
    },
    consistent,
  );
  if (page.kind !== 'page') throw failureError(page);
  if (page.work?.isRefused) {
    const paid = { ...page, bytesRead: bytesBefore + page.bytesRead };
    if (!plan.isAhead) charge(call, source.table, 'read', costOf(source, paid, consistent, 0));
    throw validationError(tooMuchWork('filter'));
  }
  const { items, count, scannedCount, bytesRead } = page;
  const isLast =
    plan.endsAtBound && page.lastKey && isLastOf(plan.range, page.lastKey, plan.reverse);
  const lastKey =
    plan.goesOn && page.lastKey && !isLast ? lastKeyOf(source, page.lastKey) : undefined;
  const empty = plan.segments && !lastKey ? furtherPartitions(source, plan.segments) : 0;
  const cost = costOf(source, page, consistent, empty);
  return { items, count, scannedCount, bytesRead, lastKey, cost, steps: page.work?.steps ?? 0 };
}

/**
 * Reads the page unless its range is empty. A start key may be the last key of the range, and a
 * condition may leave nothing.
 */
function pageOf(
  call: Call,
  table: Table,
  operation: PageOperation,
  consistent: boolean,
): Promise<Page | Failure> | Page {
  if (compareBytes(operation.from, operation.to) < 0) {
    return call.database.page(table, operation, consistent, call);
  }
  return {
    kind: 'page',
    items: JsonList.EMPTY,
    count: 0,
    scannedCount: 0,
    bytesRead: 0,
    lastKey: undefined,
  };
}

/** The read and write units that one partition serves in DynamoDB, and the partitions of a new table on demand. */
const PARTITION = { read: 3000, write: 1000, onDemand: 4 };

/**
 * DynamoDB charges a Scan at least one block for each partition that it passes, however little is in it. Which page passes one depends
 * on its hash function, so here the last page pays for all but the first.
 */
export function furtherPartitions({ table: { spec }, index }: Source, segments: number): number {
  const ofIndex = spec.globalIndexes?.find(({ name }) => name === index?.name)?.throughput;
  const { readCapacity, writeCapacity } = ofIndex ?? spec;
  const partitions =
    spec.billingMode === 'PAY_PER_REQUEST'
      ? PARTITION.onDemand
      : Math.max(1, readCapacity / PARTITION.read, writeCapacity / PARTITION.write);
  return Math.ceil(partitions / segments) - 1;
}

/**
 * The cost of a page is that of the index, if it reads one, and of the items that are fetched from the table. Each of the two pays for
 * `blocks` further blocks.
 */
export function costOf(
  source: Source,
  { bytesRead, fetched }: Pick<Page, 'bytesRead' | 'fetched'>,
  consistent: boolean,
  blocks: number,
): Cost {
  const { index } = source;
  const price = consistent ? 1 : 0.5;
  if (!index) return readUnits(bytesRead, consistent) + price * blocks;
  const units = readUnits(bytesRead - (fetched?.bytes ?? 0), consistent) + price * blocks;
  const ofIndex = indexCost(index.name, isGlobal(source) ? 'global' : 'local', units);
  return sumOfCosts(fetched ? price * (fetched.units + blocks) : 0, ofIndex);
}
