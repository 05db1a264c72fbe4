import type { AttributeValue, Condition } from '../../../state/item/index.ts';
import { equalValues, pathsOf } from '../../../state/item/index.ts';
import type { KeyCondition } from '../expression/key-condition.ts';
import { isAttribute, type SourceKey, valuesFor } from './key-values.ts';

/** One of the ways in which a WHERE can hold: at most one condition on each key, and a filter. */
export interface Alternative {
  readonly partition?: AttributeValue;
  readonly sort?: KeyCondition;
  readonly filter: readonly Condition[];
}

/** More than a statement may read. Counting stops there, since every AND multiplies them. */
export const ALTERNATIVES_MAX = 100;

interface Split {
  /** Undefined if a condition on a key cannot be expressed in this way, such as `sk <> 1`. */
  readonly alternatives: readonly Alternative[] | undefined;
  /** Whether a condition fixes or limits a key. An OR without any is a filter. */
  readonly isKeyed: boolean;
}

const LOOSE: Split = { alternatives: undefined, isKeyed: false };

/**
 * Takes a WHERE apart at its ORs and INs on keys. Returns undefined if that is not possible, and
 * `many` if there are more than ALTERNATIVES_MAX.
 */
export function alternativesOf(
  condition: Condition,
  key: SourceKey,
): readonly Alternative[] | 'many' | undefined {
  const { alternatives } = split(condition, key);
  return alternatives && alternatives.length > ALTERNATIVES_MAX ? 'many' : alternatives;
}

function split(condition: Condition, key: SourceKey): Split {
  switch (condition.kind) {
    case 'and':
      return conjunction(condition.terms.map((term) => split(term, key)));
    case 'or': {
      const parts = condition.terms.map((term) => split(term, key));
      return parts.some(({ isKeyed }) => isKeyed) ? union(parts) : filterBy(condition);
    }
    case 'not':
      // A negated AND or OR is a filter, and a filter cannot be about keys.
      return condition.term.kind === 'and' || condition.term.kind === 'or'
        ? filterBy(condition)
        : simple(condition, key);
    default:
      return simple(condition, key);
  }
}

function filterBy(condition: Condition): Split {
  return { alternatives: [{ filter: [condition] }], isKeyed: false };
}

function keyedSplit(alternatives: readonly Alternative[]): Split {
  return { alternatives, isKeyed: true };
}

function simple(condition: Condition, key: SourceKey): Split {
  const { partitionKey, sortKey } = key;
  const partitions = valuesFor(partitionKey.name, condition);
  if (partitions) return keyedSplit(partitions.map((partition) => ({ partition, filter: [] })));
  if (sortKey) {
    const values = valuesFor(sortKey.name, condition);
    if (values) {
      return keyedSplit(
        values.map((value) => ({ sort: { operator: '=', values: [value] }, filter: [] })),
      );
    }
    const sort = sortConditionOf(sortKey.name, condition);
    if (sort) return keyedSplit([{ sort, filter: [] }]);
  }
  const isOnKey = pathsOf(condition).some(
    (path) => path.length === 1 && (path[0] === partitionKey.name || path[0] === sortKey?.name),
  );
  return isOnKey ? LOOSE : filterBy(condition);
}

const REVERSED = { '<': '>', '<=': '>=', '>': '<', '>=': '<=' } as const;

/** The range that a condition gives a sort key. Equality is not among them. */
export function sortConditionOf(name: string, condition: Condition): KeyCondition | undefined {
  switch (condition.kind) {
    case 'compare': {
      const { comparator, left, right } = condition;
      if (comparator === '=' || comparator === '<>') return undefined;
      if (isAttribute(name, left) && right.kind === 'value') {
        return { operator: comparator, values: [right.value] };
      }
      return isAttribute(name, right) && left.kind === 'value'
        ? { operator: REVERSED[comparator], values: [left.value] }
        : undefined;
    }
    case 'between': {
      const { operand, low, high } = condition;
      const isRange = isAttribute(name, operand) && low.kind === 'value' && high.kind === 'value';
      return isRange ? { operator: 'between', values: [low.value, high.value] } : undefined;
    }
    case 'begins_with': {
      const { operand, prefix } = condition;
      return isAttribute(name, operand) && prefix.kind === 'value'
        ? { operator: 'begins_with', values: [prefix.value] }
        : undefined;
    }
    default:
      return undefined;
  }
}

function union(parts: readonly Split[]): Split {
  const alternatives: Alternative[] = [];
  for (const part of parts) {
    if (part.alternatives === undefined) return { alternatives: undefined, isKeyed: true };
    alternatives.push(...part.alternatives.slice(0, ALTERNATIVES_MAX + 1));
  }
  return keyedSplit(alternatives.slice(0, ALTERNATIVES_MAX + 1));
}

/** Every alternative of one part with every one of the others. */
function conjunction(parts: readonly Split[]): Split {
  const isKeyed = parts.some((part) => part.isKeyed);
  let joined: readonly Alternative[] = [{ filter: [] }];
  for (const { alternatives } of parts) {
    if (alternatives === undefined) return { alternatives, isKeyed };
    const next: Alternative[] = [];
    for (const one of joined) {
      for (const other of alternatives) {
        if (next.length > ALTERNATIVES_MAX) break;
        const both = join(one, other);
        if (both === undefined) return { alternatives: undefined, isKeyed };
        next.push(both);
      }
    }
    joined = next;
  }
  return { alternatives: joined, isKeyed };
}

/** Undefined if both have different conditions on the same key. */
function join(one: Alternative, other: Alternative): Alternative | undefined {
  const partition = one.partition ?? other.partition;
  const sort = one.sort ?? other.sort;
  if (one.partition && other.partition && !equalValues(one.partition, other.partition)) {
    return undefined;
  }
  if (one.sort && other.sort && !isSameCondition(one.sort, other.sort)) return undefined;
  return {
    ...(partition && { partition }),
    ...(sort && { sort }),
    filter: other.filter.length === 0 ? one.filter : [...one.filter, ...other.filter],
  };
}

function isSameCondition(a: KeyCondition, b: KeyCondition): boolean {
  return (
    a.operator === b.operator &&
    a.values.every((value, i) => equalValues(value, b.values[i] as AttributeValue))
  );
}
