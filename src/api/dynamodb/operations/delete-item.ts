import { authorizeWrite } from '../access/items.ts';
import { accept } from '../decode/attributes.ts';
import { structure } from '../decode/collections.ts';
import { checkParameters } from '../plan/expressions.ts';
import { keyOfKey, refuseNestedKeys } from '../plan/key.ts';
import { attemptOf } from '../plan/retry-token.ts';
import { withTable } from '../plan/table.ts';
import { planOverwrite, write } from '../plan/write.ts';
import { asOnlyError, validatedAs } from '../request/older-validation.ts';
import { operation } from '../request/operation.ts';
import { keyParameters, writeParameters } from '../request/parameters.ts';

const input = validatedAs(
  'DeleteItem',
  structure('DeleteItemInput', { ...keyParameters, ...writeParameters }),
);

export const deleteItem = operation('DeleteItem', input, (parameters, call) => {
  const { returnValues, condition, nestedHeads } = asOnlyError(parameters, () => {
    checkParameters(parameters, ['ConditionExpression'], ['Expected', 'ConditionalOperator']);
    return planOverwrite(parameters, parameters.Key);
  });
  const key = accept(parameters.Key);

  const change = {
    kind: 'delete',
    condition,
    returnItemOnConditionFailure: parameters.ReturnValuesOnConditionCheckFailure === 'ALL_OLD',
    returnValues,
  } as const;
  const retry = attemptOf(call);
  return withTable(call, parameters.TableName, (table) => {
    authorizeWrite(call, 'DeleteItem', table, key, change);
    refuseNestedKeys(table, nestedHeads);
    return write(call, parameters, table, keyOfKey(table, key), change, retry);
  });
});
