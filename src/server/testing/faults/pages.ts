import { decodeIterator, PAGE_ITEMS_MIN } from '../../../api/dynamodb/index.ts';
import {
  asObject,
  asString,
  type Document,
  outputOf,
  type SeenRequest,
  success,
  tryWith,
} from '../seen-request.ts';
import type { StandIns } from '../stand-ins.ts';
import { COMMON, type FaultKind, isWrite, type MatchedRequest } from './fault-kind.ts';

/** DynamoDB often gives four or five empty pages in a row. With more, a rule that always applies would keep a reader for ever. */
const EMPTY_IN_A_ROW_MAX = 5;
const CURSORS_MAX = 1_000;

export const shortPage: FaultKind = {
  members: COMMON,
  operations: ['Query', 'Scan', 'ExecuteStatement', 'GetRecords'],
  begin:
    (_, { isStrict }) =>
    ({ request, strikes, random, next }) => {
      if (isStrict && request.operation !== 'GetRecords') {
        const isCut = !hasLimit(request) && !isWrite(request) && strikes();
        return next(isCut ? request.with({ Limit: PAGE_ITEMS_MIN }) : request);
      }
      const { Limit = Number.POSITIVE_INFINITY } = request.input;
      const isPossible = typeof Limit === 'number' && Limit > 1 && !isWrite(request);
      if (!isPossible || !strikes()) return next(request);
      const most = Math.min(Limit - 1, PAGE_ITEMS_MIN);
      return next(request.with({ Limit: 1 + Math.floor(random() * most) }));
    },
};

export const emptyPage: FaultKind = {
  members: COMMON,
  operations: ['Query', 'Scan', 'GetRecords'],
  begin(_, { standIns, isStrict }) {
    /** How many empty pages in a row each cursor has got. */
    const runs = new Map<string, number>();
    return async (passage) => {
      const { request, strikes, next } = passage;
      if (isStrict && !mayBeEmpty(request)) return next(request);
      const cursor = cursorOf(request);
      const run = runs.get(cursor) ?? 0;
      runs.delete(cursor);
      const page = run < EMPTY_IN_A_ROW_MAX ? await emptyPageFor(passage, standIns) : undefined;
      if (!page || !strikes()) return next(request);
      if (runs.size === CURSORS_MAX) runs.clear();
      runs.set(cursor, run + 1);
      return success(request, page());
    };
  },
};

/** A program that knows the sizes of its items may rely on a page reaching its Limit. */
function hasLimit({ input }: SeenRequest): boolean {
  return (input['Limit'] ?? undefined) !== undefined;
}

/** By DynamoDB's reference, only a filter empties a page of a table. */
function mayBeEmpty(request: SeenRequest): boolean {
  const { FilterExpression, QueryFilter, ScanFilter } = request.input;
  const hasFilter =
    Boolean(FilterExpression) || Object.keys(asObject(QueryFilter ?? ScanFilter)).length > 0;
  return request.operation === 'GetRecords' || (hasFilter && !hasLimit(request));
}

function cursorOf({ input }: SeenRequest): string {
  const iterator = decodeIterator(asString(input['ShardIterator']) ?? '');
  return JSON.stringify(iterator ? { ...iterator, issuedAt: 0 } : input);
}

/** Undefined if the request is refused, if nothing follows, or if it is a Query for one whole key. */
async function emptyPageFor(
  { request, chosen, serve }: MatchedRequest,
  standIns: StandIns,
): Promise<(() => Document) | undefined> {
  const { operation, input } = request;
  if (typeof input['Limit'] === 'number' && input['Limit'] < 1) return undefined;
  if (operation === 'GetRecords') {
    const isValid = outputOf(await serve(request.with({ Limit: 1 }).raw));
    return isValid && (() => ({ Records: [], NextShardIterator: input['ShardIterator'] }));
  }
  const first = outputOf(await tryWith(serve, request, { Limit: 1 }));
  const key = asObject(first?.['LastEvaluatedKey']);
  // An application may leave out of its cursors what its Query has fixed.
  const name = Object.keys(key).findLast((one) => !Object.hasOwn(chosen[0].key ?? {}, one));
  if (!first || name === undefined) return undefined;
  return () => ({
    ...first,
    Items: first['Items'] && [],
    Count: 0,
    ScannedCount: 0,
    LastEvaluatedKey: standIns.make(key, name, input['ExclusiveStartKey']),
  });
}
