import { afterKey, compareBytes, concatBytes, equalBytes } from '../../../base/bytes/index.ts';
import type { Item } from '../../../state/item/index.ts';
import { ApiError, orApiError, validationError } from '../errors.ts';
import { KEY_MISMATCH } from './key.ts';
import { isEmpty, type KeyRange, type QueryRange } from './key-conditions.ts';
import { hasPages, type Source, sourcePrefix, startOf } from './source.ts';

const INVALID = 'The provided starting key is invalid';
const OUTSIDE_RANGE = 'The provided starting key does not match the range key predicate';

/** The rest of a Query's range after its ExclusiveStartKey. Throws ValidationException. */
export function restOfQuery(
  source: Source,
  range: QueryRange,
  hasSortCondition: boolean,
  startKey: Item,
  reverse: boolean,
): KeyRange {
  const { partition, start } = checkedStart(source, startKey);
  if (!hasPages(source)) {
    throw validationError('The provided exclusive start key is invalid');
  }
  if (equalBytes(partition.partition, range.partition.partition)) {
    if (hasSortCondition && !contains(range, start)) throw validationError(OUTSIDE_RANGE);
    return after(range, start, reverse);
  }
  if (!hasSortCondition) {
    throw validationError(
      'The provided starting key is outside query boundaries based on provided conditions',
    );
  }
  // DynamoDB validates the sort key before the partition.
  const sort = start.subarray(sourcePrefix(source, partition).length);
  const moved = concatBytes([sourcePrefix(source, range.partition), sort]);
  const isFarBound = isLastOf(range, moved, reverse) && !isLastOf(range, moved, !reverse);
  throw validationError(
    contains(range, moved) && !isFarBound
      ? 'The query can return at most one row and cannot be restarted'
      : OUTSIDE_RANGE,
  );
}

/** Whether no key of the range can follow this one in the direction of the read. */
export function isLastOf(range: KeyRange, key: Uint8Array, reverse: boolean): boolean {
  return isEmpty(after(range, key, reverse));
}

/** The rest of a Scan's segment. Throws ValidationException. */
export function restOfScan(
  source: Source,
  range: KeyRange,
  startKey: Item,
  segment: { readonly segment: number; readonly totalSegments: number },
): KeyRange {
  const { start } = checkedStart(source, startKey);
  if (!contains(range, start)) {
    throw validationError(
      `${INVALID}: Invalid ExclusiveStartKey. Please use ExclusiveStartKey with correct Segment. ` +
        `TotalSegments: ${segment.totalSegments} Segment: ${segment.segment}`,
    );
  }
  return after(range, start, false);
}

function checkedStart(source: Source, startKey: Item): ReturnType<typeof startOf> {
  const start = orApiError(() => startOf(source, startKey));
  if (!(start instanceof ApiError)) return start;
  throw validationError(start.message === KEY_MISMATCH ? INVALID : `${INVALID}: ${start.message}`);
}

function contains(range: KeyRange, key: Uint8Array): boolean {
  return compareBytes(range.from, key) <= 0 && compareBytes(key, range.to) < 0;
}

function after(range: KeyRange, start: Uint8Array, reverse: boolean): KeyRange {
  if (reverse) return { from: range.from, to: start };
  return { from: afterKey(start), to: range.to };
}
