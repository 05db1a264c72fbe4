import { type Update, WRONG_TYPE } from '../../../state/item/index.ts';
import { authorizeWrite } from '../access/items.ts';
import { accept, refuseFaulty } from '../decode/attributes.ts';
import { optional, required, structure } from '../decode/collections.ts';
import { type Decoded, string } from '../decode/shape.ts';
import { updatedTableName } from '../decode/table-name.ts';
import type { Placeholders } from '../expression/placeholders.ts';
import { type ParsedUpdate, parseUpdate } from '../expression/update.ts';
import { attributeUpdates } from '../legacy/shapes.ts';
import { updateOf } from '../legacy/updates.ts';
import { checkParameters, placeholdersOf } from '../plan/expressions.ts';
import { keyOfKey, refuseKeyUpdates, refuseNestedKeys } from '../plan/key.ts';
import { attemptOf } from '../plan/retry-token.ts';
import { checkUpdateSize } from '../plan/sizes.ts';
import { withTable } from '../plan/table.ts';
import { wordedForExpression } from '../plan/update-messages.ts';
import { planCondition, write } from '../plan/write.ts';
import { asOnlyError, validatedAs } from '../request/older-validation.ts';
import { operation } from '../request/operation.ts';
import { decisiveReturnValues, keyParameters, writeParameters } from '../request/parameters.ts';

const { Key } = keyParameters;
const { ConditionalOperator, ReturnValues: _, ...parameters } = writeParameters;
const input = validatedAs(
  'UpdateItem',
  structure('UpdateItemInput', {
    TableName: required(updatedTableName()),
    Key,
    ConditionalOperator,
    ReturnValues: decisiveReturnValues,
    ...parameters,
    AttributeUpdates: optional(attributeUpdates),
    UpdateExpression: optional(string()),
  }),
);

type Parameters = Decoded<typeof input>;

export const updateItem = operation('UpdateItem', input, (parameters, call) => {
  const { update, condition, nestedHeads } = asOnlyError(parameters, () => plan(parameters));
  const key = accept(parameters.Key);
  checkUpdateSize(update.actions);

  const change = {
    kind: 'update',
    key,
    update: update.actions,
    condition,
    returnItemOnConditionFailure: parameters.ReturnValuesOnConditionCheckFailure === 'ALL_OLD',
    returnValues: parameters.ReturnValues ?? 'NONE',
  } as const;
  const retry = attemptOf(call);
  return withTable(call, parameters.TableName, (table) => {
    authorizeWrite(call, 'UpdateItem', table, key, change);
    const itemKey = keyOfKey(table, key);
    refuseKeyUpdates(table, update.actions);
    refuseNestedKeys(table, update.nestedHeads);
    refuseNestedKeys(table, nestedHeads);
    return write(call, parameters, table, itemKey, change, retry, (message) =>
      adaptMessage(message, parameters, update.actions),
    );
  });
});

function plan(parameters: Parameters) {
  checkParameters(
    parameters,
    ['UpdateExpression', 'ConditionExpression'],
    ['AttributeUpdates', 'Expected', 'ConditionalOperator'],
  );
  refuseFaulty(parameters.Key);
  const placeholders = placeholdersOf(parameters);
  const update = planUpdate(parameters, placeholders);
  const { condition, nestedHeads } = planCondition(parameters, placeholders);
  placeholders.requireAllUsed();
  accept(parameters.Key);
  return { update, condition, nestedHeads };
}

/** Some messages depend on how the update was written. */
function adaptMessage(
  message: string,
  { AttributeUpdates: updates }: Parameters,
  actions: Update,
): string {
  if (updates) return message === WRONG_TYPE ? 'Type mismatch for attribute to update' : message;
  return wordedForExpression(message, actions);
}

/** Without either parameter the update changes nothing, but still creates the item. */
function planUpdate(parameters: Parameters, placeholders: Placeholders): ParsedUpdate {
  const { UpdateExpression: expression, AttributeUpdates: updates } = parameters;
  if (expression !== undefined) return parseUpdate(expression, placeholders);
  return { actions: updates ? updateOf(updates) : [], nestedHeads: new Set() };
}
