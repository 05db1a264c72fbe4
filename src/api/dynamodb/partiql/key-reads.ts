import { compareBytes, toHex } from '../../../base/bytes/index.ts';
import { InvariantError } from '../../../base/invariant/index.ts';
import type { KeyAttribute } from '../../../state/controller/index.ts';
import { type AttributeValue, type Condition, pathsOf } from '../../../state/item/index.ts';
import { validationError } from '../errors.ts';
import {
  allOf,
  conjunctsOf,
  topLevelNames,
  topLevelNamesOfNested,
} from '../expression/condition-paths.ts';
import type { KeyCondition } from '../expression/key-condition.ts';
import { type PlannedFilter, refuseKeyFilter } from '../plan/filter.ts';
import { type QueryRange, queryRange } from '../plan/key-conditions.ts';
import type { Source } from '../plan/source.ts';
import { type Alternative, alternativesOf, sortConditionOf } from './alternatives.ts';
import { keyOf, requireKeyType, valuesFor } from './key-values.ts';

/** Ranges that one statement may read. */
const READS_MAX = 50;
const TOO_MANY = 'Too many decomposed read operations for a given query.';

/** A part of one partition that a SELECT reads, as a Query does. */
export interface KeyRead {
  readonly range: QueryRange;
  readonly hasSortCondition: boolean;
  readonly filter: PlannedFilter;
}

/**
 * The reads of a SELECT whose WHERE fixes the partition key, by `=` or IN. Undefined: it does not,
 * and the table has to be scanned. Throws ValidationException.
 */
export function keyReadsOf(where: Condition | undefined, source: Source): KeyRead[] | undefined {
  const partitions = where && partitionKeyValues(where, keyOf(source).partitionKey.name);
  if (where === undefined || partitions === undefined) return undefined;
  const alternatives = alternativesOf(where, keyOf(source));
  if (alternatives === 'many') throw validationError(TOO_MANY);
  const reads = alternatives
    ? alternatives.map((alternative) => readOf(alternative, source))
    : readsOfPartitions(partitions, where, source);
  if (alternatives) refuseOverlaps(reads);
  if (reads.length > READS_MAX) throw validationError(TOO_MANY);
  return reads;
}

/**
 * Whether DynamoDB scans the table although the WHERE fixes the partition key, because an OR offers another attribute in place of the sort
 * key. Only the partitions are read here, but the price and the rules for ORDER BY are those of a scan.
 */
export function countsAsScan(where: Condition | undefined, source: Source): boolean {
  const key = keyOf(source);
  const isMixed = (condition: Condition) => {
    const heads = condition.kind === 'or' ? topLevelNames(pathsOf(condition)) : new Set<string>();
    const others = heads.size - Number(heads.has(key.partitionKey.name));
    return key.sortKey !== undefined && heads.has(key.sortKey.name) && others > 1;
  };
  return where !== undefined && conjunctsOf(where).some(isMixed) && !alternativesOf(where, key);
}

/** The values that the partition key can have. Undefined: any. */
export function partitionKeyValues(
  condition: Condition,
  name: string,
): ReadonlyMap<string, AttributeValue> | undefined {
  const values = valuesFor(name, condition);
  if (values) return new Map(values.map((value) => [identityOf(value), value]));
  if (condition.kind === 'and') {
    let common: ReadonlyMap<string, AttributeValue> | undefined;
    for (const term of condition.terms) {
      const partitions = partitionKeyValues(term, name);
      if (common === undefined) common = partitions;
      else if (partitions) common = new Map([...common].filter(([key]) => partitions.has(key)));
    }
    return common;
  }
  if (condition.kind !== 'or') return undefined;
  const all = new Map<string, AttributeValue>();
  for (const term of condition.terms) {
    const partitions = partitionKeyValues(term, name);
    if (partitions === undefined) return undefined;
    for (const [key, value] of partitions) all.set(key, value);
  }
  return all;
}

/** Different key values have different texts. Other values cannot be keys, and need none. */
function identityOf(value: AttributeValue): string {
  if (value.type === 'S' || value.type === 'N') return value.type + value.value;
  return value.type === 'B' ? value.type + toHex(value.value) : value.type;
}

function readOf({ partition, sort, filter }: Alternative, source: Source): KeyRead {
  const { partitionKey, sortKey } = keyOf(source);
  if (partition === undefined) throw new InvariantError('an alternative without partition key');
  requireKeyType(partitionKey, partition);
  if (sortKey) for (const value of sort?.values ?? []) requireKeyType(sortKey, value);
  const planned = filterOf(allOf(filter));
  refuseKeyFilter(source, planned, 'Filter Expression');
  return {
    range: rangeOf(source, partition, sort),
    hasSortCondition: sort !== undefined,
    filter: planned,
  };
}

function rangeOf(source: Source, partition: AttributeValue, sort?: KeyCondition): QueryRange {
  const { partitionKey, sortKey } = keyOf(source);
  const conditions = new Map<string, KeyCondition>([
    [partitionKey.name, { operator: '=', values: [partition] }],
  ]);
  if (sortKey && sort) conditions.set(sortKey.name, sort);
  return queryRange(source, conditions);
}

/**
 * The reads for conditions on the sort key that are not a single range, such as `sk <> 'a'`. Each
 * partition is read once, and all of WHERE is the filter.
 */
function readsOfPartitions(
  partitions: ReadonlyMap<string, AttributeValue>,
  where: Condition,
  source: Source,
): KeyRead[] {
  const filter = filterOf(where);
  const { partitionKey, sortKey } = keyOf(source);
  const sorts = sortKey ? sortConditionsOf(sortKey, where) : [];
  // No item has a key of another type.
  return [...partitions.values()]
    .filter(({ type }) => type === partitionKey.type)
    .map((partition) => {
      const ranges = [
        rangeOf(source, partition),
        ...sorts.map((sort) => rangeOf(source, partition, sort)),
      ];
      return { range: ranges.reduce(intersection), hasSortCondition: true, filter };
    });
}

/** The ranges of the sort key that all have to hold: `sk > 'a' AND sk < 'b'`. */
function sortConditionsOf({ name, type }: KeyAttribute, where: Condition): KeyCondition[] {
  return conjunctsOf(where).flatMap((condition) => {
    const [value, ...others] = valuesFor(name, condition) ?? [];
    const sort: KeyCondition | undefined =
      value && others.length === 0
        ? { operator: '=', values: [value] }
        : sortConditionOf(name, condition);
    return sort?.values.every((one) => one.type === type) ? [sort] : [];
  });
}

function intersection(a: QueryRange, b: QueryRange): QueryRange {
  return {
    partition: a.partition,
    from: compareBytes(a.from, b.from) < 0 ? b.from : a.from,
    to: compareBytes(a.to, b.to) < 0 ? a.to : b.to,
  };
}

export function filterOf(condition: Condition | undefined): PlannedFilter {
  const paths = condition ? pathsOf(condition) : [];
  return { condition, heads: topLevelNames(paths), nestedHeads: topLevelNamesOfNested(paths) };
}

/** An item in two of the ranges would be returned twice. */
function refuseOverlaps(reads: readonly KeyRead[]): void {
  const ranges = reads
    .map(({ range }) => range)
    .filter(({ from, to }) => compareBytes(from, to) < 0)
    .sort((a, b) => compareBytes(a.from, b.from));
  for (let i = 1; i < ranges.length; i++) {
    const [before, range] = [ranges[i - 1] as QueryRange, ranges[i] as QueryRange];
    if (compareBytes(range.from, before.to) >= 0) continue;
    throw validationError(
      'Overlapping conditions with range keys are not supported in where clause',
    );
  }
}
