import { compareBytes, concatBytes } from '../../../base/bytes/index.ts';
import {
  type AttributeValue,
  type Condition,
  type ItemKey,
  type Operand,
  successor,
} from '../../../state/item/index.ts';
import { invalidValue, validationError } from '../errors.ts';
import { conjunctsOf } from '../expression/condition-paths.ts';
import type { KeyCondition, KeyConditions } from '../expression/key-condition.ts';
import { encodePartition, encodeSort } from './key.ts';
import { partitionOf, type Source, sortBounds, sourceKeys, sourcePrefix } from './source.ts';

/**
 * Takes a parsed KeyConditionExpression apart: an AND of simple conditions, one for each attribute.
 */
export function keyConditionsOf(condition: Condition): KeyConditions {
  const conditions = new Map<string, KeyCondition>();
  for (const term of conjunctsOf(condition)) {
    const [name, keyCondition] = simpleCondition(term);
    if (conditions.has(name)) {
      throw invalidExpression('KeyConditionExpressions must only contain one condition per key');
    }
    conditions.set(name, keyCondition);
  }
  return conditions;
}

function simpleCondition(condition: Condition): [string, KeyCondition] {
  switch (condition.kind) {
    case 'compare': {
      const { comparator, left, right } = condition;
      if (comparator === '<>') throw invalidOperator('<>');
      if (left.kind === 'size' || right.kind === 'size') throw nestedOperation();
      if (left.kind === 'path' && right.kind === 'path') {
        throw invalidCondition('Multiple attribute names used in one condition');
      }
      if (left.kind === 'path') {
        return [keyName(left), { operator: comparator, values: [constant(right)] }];
      }
      return [keyName(right), { operator: REVERSED[comparator], values: [constant(left)] }];
    }
    case 'between': {
      const { operand, low, high } = condition;
      if (operand.kind !== 'path') throw mustBeFirst('BETWEEN');
      return [keyName(operand), { operator: 'between', values: [constant(low), constant(high)] }];
    }
    case 'begins_with': {
      const { operand, prefix } = condition;
      if (operand.kind !== 'path') throw mustBeFirst('begins_with');
      return [keyName(operand), { operator: 'begins_with', values: [constant(prefix)] }];
    }
    case 'or':
    case 'not':
    case 'in':
      throw invalidOperator(condition.kind.toUpperCase());
    default:
      throw invalidOperator(condition.kind);
  }
}

const REVERSED = { '=': '=', '<': '>', '<=': '>=', '>': '<', '>=': '<=' } as const;

function keyName(operand: Operand): string {
  if (operand.kind === 'size') throw nestedOperation();
  if (operand.kind !== 'path') throw invalidCondition('No key attribute specified');
  if (operand.path.length > 1) {
    throw invalidExpression('KeyConditionExpressions cannot have conditions on nested attributes');
  }
  return operand.path[0];
}

function constant(operand: Operand): AttributeValue {
  if (operand.kind === 'size') throw nestedOperation();
  if (operand.kind === 'value') return operand.value;
  throw invalidCondition('Multiple attribute names used in one condition');
}

function nestedOperation(): Error {
  return invalidExpression('KeyConditionExpressions cannot contain nested operations');
}

function invalidExpression(problem: string): Error {
  return validationError(`Invalid KeyConditionExpression: ${problem}`);
}

function invalidOperator(operator: string): Error {
  return validationError(`Invalid operator used in KeyConditionExpression: ${operator}`);
}

function invalidCondition(problem: string): Error {
  return validationError(`Invalid condition in KeyConditionExpression: ${problem}`);
}

function mustBeFirst(operator: string): Error {
  return invalidCondition(`${operator} operator must have the key attribute as its first operand`);
}

export interface KeyRange {
  /** Storage keys. `from` is inclusive, and `to` is exclusive. */
  readonly from: Uint8Array;
  readonly to: Uint8Array;
}

export function isEmpty({ from, to }: KeyRange): boolean {
  return compareBytes(from, to) >= 0;
}

export interface QueryRange extends KeyRange {
  readonly partition: ItemKey;
}

/**
 * The range of a Query's items. Throws ValidationException if the conditions do not fit the key of the
 * table or the index.
 */
export function queryRange(source: Source, conditions: KeyConditions): QueryRange {
  const keys = sourceKeys(source);
  if (conditions.size > keys.length) {
    throw validationError(
      `The number of query conditions (${conditions.size}) exceeds the number of key attributes defined in the schema (${keys.length})`,
    );
  }
  if (source.partition.length > 1 || source.sort.length > 1) {
    const open = source.partition.filter(({ name }) => conditions.get(name)?.operator !== '=');
    if (open.length > 0) {
      throw validationError(
        `HASH key attributes ${open.map(({ name }) => name).join(', ')} must have equality conditions specified in the query`,
      );
    }
  }
  const partition = partitionOf(
    source,
    source.partition.map((key) => {
      const condition = conditions.get(key.name);
      if (condition === undefined) throw missingKeyError(key.name);
      requireType(key.type, condition);
      if (condition.operator !== '=') throw validationError('Query key condition not supported');
      return encodePartition(key, condition.values[0]);
    }),
  );
  const sorts = sortConditions(source, conditions);
  const last = sorts.pop();
  // All attributes but the last one have one value.
  const prefix = concatBytes([
    sourcePrefix(source, partition),
    ...sorts.map(({ values }) => sortBounds(source).at(values[0] as Uint8Array)),
  ]);
  if (!last) return { partition, from: prefix, to: successor(prefix) };
  return { partition, ...sortRange(source, prefix, last.operator, last.values) };
}

interface SortCondition {
  readonly operator: KeyCondition['operator'];
  readonly values: readonly Uint8Array[];
}

/** The conditions on the sort key, in the order of its attributes. Only the last one may be a range. */
function sortConditions(source: Source, conditions: KeyConditions): SortCondition[] {
  const { partition, sort } = source;
  const named = sort.filter(({ name }) => conditions.has(name));
  if (partition.length + named.length < conditions.size) {
    throw missingKeyError(sort.find((key) => !named.includes(key))?.name ?? '');
  }
  const last = named.at(-1);
  const before = last ? sort.slice(0, sort.indexOf(last)) : [];
  const open = before.filter(({ name }) => conditions.get(name)?.operator !== '=');
  if (last && open.length > 0) {
    throw validationError(
      `RANGE key attributes ${open.map(({ name }) => name).join(', ')} must have equality conditions specified ` +
        `in the query because a condition is present on key attribute ${last.name}`,
    );
  }
  return named.map((key) => {
    const condition = conditions.get(key.name) as KeyCondition;
    requireType(key.type, condition);
    const values = condition.values.map((value) => encodeSort(key, value));
    return { operator: condition.operator, values };
  });
}

function sortRange(
  source: Source,
  prefix: Uint8Array,
  operator: KeyCondition['operator'],
  values: readonly Uint8Array[],
): KeyRange {
  const bounds = sortBounds(source);
  const value = values[0] as Uint8Array;
  const at = concatBytes([prefix, bounds.at(value)]);
  const after = concatBytes([prefix, bounds.after(value)]);
  const end = successor(prefix);
  switch (operator) {
    case '=':
      return { from: at, to: after };
    case '<':
      return { from: prefix, to: at };
    case '<=':
      return { from: prefix, to: after };
    case '>':
      return { from: after, to: end };
    case '>=':
      return { from: at, to: end };
    case 'begins_with': {
      const beginning = concatBytes([prefix, bounds.beginning(value)]);
      return { from: beginning, to: successor(beginning) };
    }
    case 'between':
      return { from: at, to: concatBytes([prefix, bounds.after(values[1] as Uint8Array)]) };
  }
}

function requireType(type: string, { values }: KeyCondition): void {
  if (values.every((value) => value.type === type)) return;
  throw invalidValue('Condition parameter type does not match schema type');
}

function missingKeyError(name: string): Error {
  return validationError(`Query condition missed key schema element: ${name}`);
}
