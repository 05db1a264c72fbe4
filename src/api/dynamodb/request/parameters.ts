import { attributeMap, attributeValue } from '../decode/attributes.ts';
import { map, optional, required, requiring } from '../decode/collections.ts';
import { boolean, integer, oneOf, type Shape, string } from '../decode/shape.ts';
import { otherName, tableName } from '../decode/table-name.ts';
import { validationError } from '../errors.ts';
import { attributesToGet, conditionalOperator, expectedMap } from '../legacy/shapes.ts';
import { Violations } from '../validate/violations.ts';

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
export const returnValues = oneOf(...RETURN_VALUES);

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

/** An error of such a parameter is reported alone. */
function decisive<T>(shape: Shape<T>): Shape<T> {
  return { ...shape, decisive: true };
}

export const keyParameters = {
  TableName: required(tableName()),
  Key: required(attributeMap()),
};

/** Query and Scan report a wrong operator alone, and do not count it. */
const pageOperator: typeof conditionalOperator = {
  ...conditionalOperator,
  check(value, path, { arnScope }) {
    const violations = new Violations(arnScope);
    oneOf('AND', 'OR').check(value, path, violations);
    if (violations.first) throw validationError(violations.first);
  },
};

/** Parameters of Query and Scan. */
export const pageParameters = {
  TableName: required(tableName()),
  ConditionalOperator: optional(pageOperator),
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
  const missing = "The parameter 'TableName' is required but was not present in the request";
  return requiring('TableName', missing, input);
}
