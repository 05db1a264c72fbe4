import type { AttributeValue, Item, Parsed } from '../../../state/item/index.ts';
import { attributeMap, attributeValue } from '../decode/attributes.ts';
import { map, optional, required } from '../decode/collections.ts';
import { boolean, integer, oneOf, type Shape, string } from '../decode/shape.ts';
import { otherName, tableName } from '../decode/table-name.ts';
import { validationError } from '../errors.ts';
import { attributesToGet, conditionalOperator, expectedMap } from '../legacy/shapes.ts';

// Parameters that several operations have.

export const returnConsumedCapacity = oneOf('INDEXES', 'TOTAL', 'NONE');

export const returnItemCollectionMetrics = oneOf('SIZE', 'NONE');

export const expressionNames = {
  ExpressionAttributeNames: optional(map(string())),
};

export const expressionPlaceholders = {
  ...expressionNames,
  ExpressionAttributeValues: optional(map(attributeValue())),
};

const RETURN_VALUES = ['ALL_NEW', 'UPDATED_OLD', 'ALL_OLD', 'NONE', 'UPDATED_NEW'] as const;
const returnValues = oneOf(...RETURN_VALUES);

/** `returnValues` with the message for requests that have an item or a key. */
const wordedReturnValues: typeof returnValues = {
  ...returnValues,
  check(value, _path, violations) {
    if (RETURN_VALUES.includes(value)) return;
    violations.addText(
      'Failed to satisfy constraint: Member must satisfy enum value set: [ALL_OLD, UPDATED_OLD, ALL_NEW, UPDATED_NEW, NONE]',
    );
  },
};

/**
 * Parameters of PutItem, UpdateItem and DeleteItem, in the order in which errors are reported.
 * UpdateItem reports a wrong ReturnValues alone.
 */
export const writeParameters = {
  ConditionalOperator: optional(decisive(conditionalOperator)),
  ReturnConsumedCapacity: optional(returnConsumedCapacity),
  ReturnValues: optional(wordedReturnValues),
  ReturnItemCollectionMetrics: optional(returnItemCollectionMetrics),
  ReturnValuesOnConditionCheckFailure: optional(oneOf('ALL_OLD', 'NONE')),
  Expected: optional(expectedMap),
  ConditionExpression: optional(string()),
  ...expressionPlaceholders,
};

export const decisiveReturnValues = optional(decisive(wordedReturnValues));

/**
 * The parameters that can be wrong, for requests without item or key. Each operation reports them
 * in an order of its own.
 */
export const incompleteParameters = {
  ReturnValues: optional(returnValues),
  ConditionalOperator: optional(conditionalOperator),
  ReturnValuesOnConditionCheckFailure: writeParameters.ReturnValuesOnConditionCheckFailure,
  ReturnConsumedCapacity: writeParameters.ReturnConsumedCapacity,
  ReturnItemCollectionMetrics: writeParameters.ReturnItemCollectionMetrics,
};

type Values = ReadonlyMap<string, Parsed<AttributeValue>>;

/**
 * Checks a request without the member `subject`, its item or its key, by `incomplete`, which
 * reports errors in another order and in older words. A request with a very deep value is checked
 * likewise.
 */
export function judgedWithout<
  I extends Partial<Record<K, Parsed<Item>>> & {
    readonly ExpressionAttributeValues: Values | undefined;
  },
  K extends string,
>(subject: K, input: Shape<I>, incomplete: Shape<Partial<I>>): Shape<I> {
  return {
    ...input,
    check(value, path, violations) {
      const item = value[subject];
      if (item !== undefined) input.check(value, path, violations);
      if (item !== undefined && (violations.count === 0 || !isVeryDeep(item, value))) return;
      violations.clear();
      incomplete.check(value, path, violations);
      // It has fewer parameters, and the operation relies on the constraints of all.
      if (violations.count === 0) input.check(value, path, violations);
    },
  };
}

function isVeryDeep(
  item: Parsed<Item>,
  { ExpressionAttributeValues: values }: { readonly ExpressionAttributeValues: Values | undefined },
): boolean {
  return [item, ...(values?.values() ?? [])].some(
    (parsed) => !parsed.ok && parsed.problem.isVeryDeep,
  );
}

/** An error of such a parameter is reported alone. */
function decisive<T>(shape: Shape<T>): Shape<T> {
  return { ...shape, decisive: true };
}

export const keyParameters = {
  TableName: required(tableName()),
  Key: required(attributeMap()),
};

/** Parameters of Query and Scan. */
export const pageParameters = {
  TableName: required(tableName()),
  ConditionalOperator: optional(decisive(conditionalOperator)),
  IndexName: optional(otherName()),
  Select: optional(
    oneOf('SPECIFIC_ATTRIBUTES', 'COUNT', 'ALL_ATTRIBUTES', 'ALL_PROJECTED_ATTRIBUTES'),
  ),
  AttributesToGet: optional(attributesToGet),
  Limit: optional(integer({ min: 1, unseen: 'Limit' })),
  ConsistentRead: optional(boolean()),
  ExclusiveStartKey: optional(attributeMap()),
  ReturnConsumedCapacity: optional(returnConsumedCapacity),
  ProjectionExpression: optional(string()),
  FilterExpression: optional(string()),
  ...expressionPlaceholders,
};

/**
 * The parameters of an operation on a table. A missing name has a message of its own, and is reported before anything
 * else.
 */
export function ofTable<I extends { readonly TableName: string }>(input: Shape<I>): Shape<I> {
  return {
    ...input,
    check(value, path, violations) {
      const { TableName: name }: Partial<I> = value;
      if (name === undefined) {
        throw validationError(
          "The parameter 'TableName' is required but was not present in the request",
        );
      }
      input.check(value, path, violations);
    },
  };
}
