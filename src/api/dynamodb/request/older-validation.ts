import type { AttributeValue, Item, Parsed } from '../../../state/item/index.ts';
import { attributeMap } from '../decode/attributes.ts';
import { optional, required, structure } from '../decode/collections.ts';
import { type Shape, string } from '../decode/shape.ts';
import { olderTableName } from '../decode/table-name.ts';
import { ApiError } from '../errors.ts';
import { type AttributeUpdates, conditionalOperator, type ExpectedMap } from '../legacy/shapes.ts';
import { onlyError } from '../validate/violations.ts';
import { returnValues, writeParameters } from './parameters.ts';

// DynamoDB validates PutItem, UpdateItem and DeleteItem in two ways. A request that lacks its item or its key, or has a very deep value,
// is left to the older one, which has other words and another order. Only requests that are refused anyway get this far.

const MEMBERS = {
  TableName: required(string({ min: 1 })),
  Item: required(attributeMap()),
  Key: required(attributeMap()),
  ReturnValues: optional(returnValues),
  ConditionalOperator: optional(conditionalOperator),
  ReturnValuesOnConditionCheckFailure: writeParameters.ReturnValuesOnConditionCheckFailure,
  ReturnConsumedCapacity: writeParameters.ReturnConsumedCapacity,
  ReturnItemCollectionMetrics: writeParameters.ReturnItemCollectionMetrics,
};

/** The order in which each operation lists the errors of its members. */
const ORDERS = {
  PutItem: [
    'ReturnValues',
    'ConditionalOperator',
    'Item',
    'ReturnValuesOnConditionCheckFailure',
    'ReturnConsumedCapacity',
    'ReturnItemCollectionMetrics',
    'TableName',
  ],
  UpdateItem: [
    'ReturnConsumedCapacity',
    'TableName',
    'ReturnValues',
    'ConditionalOperator',
    'ReturnValuesOnConditionCheckFailure',
    'ReturnItemCollectionMetrics',
    'Key',
  ],
  DeleteItem: [
    'ReturnValues',
    'ConditionalOperator',
    'ReturnValuesOnConditionCheckFailure',
    'ReturnConsumedCapacity',
    'ReturnItemCollectionMetrics',
    'Key',
    'TableName',
  ],
} as const satisfies Record<string, readonly (keyof typeof MEMBERS)[]>;

interface Write {
  readonly Item?: Parsed<Item> | undefined;
  readonly Key?: Parsed<Item> | undefined;
  readonly ExpressionAttributeValues: ReadonlyMap<string, Parsed<AttributeValue>> | undefined;
  readonly Expected: ExpectedMap | undefined;
  readonly AttributeUpdates?: AttributeUpdates | undefined;
}

function isOlder(write: Write): boolean {
  const subject = write.Item ?? write.Key;
  const values = [
    subject,
    ...(write.ExpressionAttributeValues?.values() ?? []),
    ...[...(write.Expected?.values() ?? [])].flatMap((one) => [
      one.Value,
      ...(one.AttributeValueList ?? []),
    ]),
    ...Array.from(write.AttributeUpdates?.values() ?? [], (one) => one.Value),
  ];
  return !subject || values.some((value) => value?.ok === false && value.problem.isVeryDeep);
}

/** The parameters of a write, with both validations. Each stage of the older one runs only if those before it have found nothing. */
export function validatedAs<I extends Write>(
  operation: keyof typeof ORDERS,
  input: Shape<I>,
): Shape<I> {
  const members = Object.fromEntries(ORDERS[operation].map((name) => [name, MEMBERS[name]]));
  const stages: readonly Pick<Shape<unknown>, 'check'>[] = [
    structure(operation, members),
    structure(operation, { TableName: required(olderTableName()) }),
    input,
  ];
  return {
    ...input,
    check(value, path, violations) {
      input.check(value, path, violations);
      if (violations.count === 0 || !isOlder(value)) return;
      violations.clear();
      for (const stage of stages) if (violations.count === 0) stage.check(value, path, violations);
    },
  };
}

/** Runs the checks of a write that need no table. The newer validation reports such an error as the only one of a list. */
export function asOnlyError<T>(write: Write, check: () => T): T {
  try {
    return check();
  } catch (error) {
    const isInvalid = error instanceof ApiError && error.name === 'ValidationException';
    throw isInvalid && !isOlder(write) ? onlyError(error.message) : error;
  }
}
