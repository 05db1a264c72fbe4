import type { Table } from '../../../state/controller/index.ts';
import {
  type Action,
  type Condition,
  type Item,
  sizeOfItem,
  sizeOfValue,
  storedFormOf,
  TOO_DEEP,
  type Update,
} from '../../../state/item/index.ts';
import { tableNameOfArn } from '../arn.ts';
import type { Call } from '../call.ts';
import { accept, attributeMap, attributeValue, refuseFaulty } from '../decode/attributes.ts';
import { map, optional, required, structure } from '../decode/collections.ts';
import { type Decoded, oneOf, string } from '../decode/shape.ts';
import { memberTableName } from '../decode/table-name.ts';
import { ApiError, orApiError, validationError } from '../errors.ts';
import { parseCondition } from '../expression/condition.ts';
import { parseUpdate } from '../expression/update.ts';
import { checkParameters, placeholdersOf } from '../plan/expressions.ts';
import {
  keyOfItem,
  keyOfKey,
  refuseIndexKeys,
  refuseKeyUpdates,
  refuseNestedKeys,
} from '../plan/key.ts';
import { checkUpdateSize, refuseLargeItem } from '../plan/sizes.ts';
import { traceTable } from '../plan/table.ts';
import { wordedForExpression } from '../plan/update-messages.ts';
import { orKeyError } from './cancellation.ts';
import type { PlannedAction } from './run.ts';

// The actions of TransactWriteItems.

const common = {
  TableName: required(memberTableName()),
  ConditionExpression: optional(string()),
  ExpressionAttributeNames: optional(map(string())),
  ExpressionAttributeValues: optional(map(attributeValue())),
  ReturnValuesOnConditionCheckFailure: optional(oneOf('ALL_OLD', 'NONE')),
};
const Key = required(attributeMap());

export const transactWriteItem = structure('TransactWriteItem', {
  ConditionCheck: optional(
    structure('ConditionCheck', { Key, ...common, ConditionExpression: required(string()) }),
  ),
  Put: optional(structure('Put', { Item: required(attributeMap()), ...common })),
  Delete: optional(structure('Delete', { Key, ...common })),
  Update: optional(structure('Update', { Key, UpdateExpression: required(string()), ...common })),
});

type Given = Decoded<typeof transactWriteItem>;

/** An action as far as it can be understood without its table. */
export interface ParsedAction {
  readonly tableName: string;
  /** The item of a Put, or the key. */
  readonly attributes: Item;
  readonly action: Action;
  readonly nestedHeads: readonly ReadonlySet<string>[];
  /** The size of the attributes and of the values in the expressions. */
  readonly size: number;
  /** The bytes that the expressions add to it by using placeholders more than once. */
  readonly repeatedBytes: number;
  /** Whether the update has a value that no item can hold. */
  readonly writesTooDeep: boolean;
}

/** Throws ValidationException. */
export function parseAction(call: Call, given: Given): ParsedAction {
  const [one, other] = Object.values(given).filter((member) => member !== undefined);
  if (!one || other)
    throw validationError('TransactItems can only contain one of Check, Put, Update or Delete');
  const tableName = traceTable(call, one.TableName);
  const expression = one.ConditionExpression;
  const parsed = 'Item' in one ? one.Item : one.Key;
  checkParameters(one, ['UpdateExpression', 'ConditionExpression'], []);
  refuseFaulty(parsed);
  const placeholders = placeholdersOf(one, 'transaction');
  const update = given.Update && parseUpdate(given.Update.UpdateExpression, placeholders);
  const test =
    expression === undefined
      ? undefined
      : parseCondition('ConditionExpression', expression, placeholders);
  placeholders.requireAllUsed();
  const attributes = accept(parsed);
  if (update) checkUpdateSize(update.actions);
  const returnsOld = one.ReturnValuesOnConditionCheckFailure === 'ALL_OLD';
  const action = actionOf(given, attributes, test?.condition, update?.actions, returnsOld);
  let size = action.kind === 'put' ? action.item.size : sizeOfItem(attributes);
  for (const value of one.ExpressionAttributeValues?.values() ?? []) {
    if (value.ok) size += sizeOfValue(value.value);
  }
  const nestedHeads = [update?.nestedHeads, test?.nestedHeads].filter(
    (heads) => heads !== undefined,
  );
  return {
    tableName,
    attributes,
    action,
    nestedHeads,
    size,
    repeatedBytes: placeholders.repeatedBytes,
    writesTooDeep: placeholders.writesTooDeep,
  };
}

function actionOf(
  given: Given,
  attributes: Item,
  condition: Condition | undefined,
  update: Update | undefined,
  returnItemOnConditionFailure: boolean,
): Action {
  const returnValues = 'NONE';
  if (given.ConditionCheck && condition)
    return { kind: 'check', condition, returnItemOnConditionFailure };
  if (update)
    return {
      kind: 'update',
      key: attributes,
      update,
      condition,
      returnItemOnConditionFailure,
      returnValues,
    };
  if (given.Delete)
    return { kind: 'delete', condition, returnItemOnConditionFailure, returnValues };
  const item = storedFormOf(attributes);
  refuseLargeItem(item);
  return { kind: 'put', item, condition, returnItemOnConditionFailure, returnValues };
}

/** The parts that a repeated request must have, too. The stored form of an item is left out, since it has the attributes in their order. */
export function idempotentParts({ tableName, attributes, action }: ParsedAction): unknown {
  const rest =
    action.kind === 'put' ? [action.condition, action.returnItemOnConditionFailure] : action;
  return [tableNameOfArn(tableName), attributes, rest];
}

/** Returns the error if the action does not fit the table in a way that cancels the transaction. Throws ValidationException. */
export function planAction(
  { attributes, action, nestedHeads, writesTooDeep }: ParsedAction,
  table: Table,
): PlannedAction | ApiError {
  if (action.kind === 'update') refuseKeyUpdates(table, action.update);
  for (const heads of nestedHeads) refuseNestedKeys(table, heads);
  return orKeyError((): PlannedAction => {
    if (action.kind === 'put') {
      const key = keyOfItem(table, attributes);
      refuseIndexKeys(table, attributes);
      return { table, key, action };
    }
    const key = keyOfKey(table, attributes);
    if (action.kind !== 'update') return { table, key, action };
    refuseEmptyIndexKeys(table, action.update);
    if (writesTooDeep) throw validationError(TOO_DEEP);
    const errorFor: PlannedAction['errorFor'] = (reason) =>
      reason.kind === 'invalid'
        ? validationError(wordedForExpression(reason.message, action.update))
        : undefined;
    return { table, key, action, errorFor };
  });
}

/** An empty value for the key of an index refuses the whole request, in the words of UpdateItem. Throws ValidationException. */
function refuseEmptyIndexKeys(table: Table, update: Update): void {
  for (const one of update) {
    if (one.kind !== 'set' || one.path.length > 1 || one.value.kind !== 'value') continue;
    const { value } = one.value;
    if ((value.type === 'S' || value.type === 'B') && value.value.length === 0) {
      const error = orApiError(() => refuseIndexKeys(table, new Map([[one.path[0], value]])));
      if (error instanceof ApiError)
        throw validationError(wordedForExpression(error.message, update));
    }
  }
}
