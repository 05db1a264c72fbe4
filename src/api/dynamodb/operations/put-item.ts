import { MAX_ITEM_BYTES, storedFormOf } from '../../../state/item/index.ts';
import { authorizeWrite } from '../access/items.ts';
import { accept, attributeMap, refuseFaulty } from '../decode/attributes.ts';
import { required, structure } from '../decode/collections.ts';
import { tableName } from '../decode/table-name.ts';
import { validationError } from '../errors.ts';
import { checkParameters } from '../plan/expressions.ts';
import { keyOfItem, refuseIndexKeys, refuseNestedKeys } from '../plan/key.ts';
import { attemptOf } from '../plan/retry-token.ts';
import { withTable } from '../plan/table.ts';
import { planOverwrite, write } from '../plan/write.ts';
import { asOnlyError } from '../validate/violations.ts';
import { operation } from './operation.ts';
import { incompleteParameters, judgedWithout, writeParameters } from './parameters.ts';

const TableName = required(tableName());
const Item = required(attributeMap());

const { ReturnValues, ConditionalOperator, ...others } = incompleteParameters;
const input = judgedWithout(
  'Item',
  { ...structure('PutItemInput', { TableName, Item, ...writeParameters }), items: { path: [] } },
  structure('PutItemInput', { TableName, ReturnValues, ConditionalOperator, Item, ...others }),
);

export const putItem = operation('PutItem', input, (parameters, call) => {
  const { returnValues, condition, nestedHeads } = asOnlyError(() => {
    checkParameters(parameters, ['ConditionExpression'], ['Expected', 'ConditionalOperator']);
    refuseFaulty(parameters.Item);
    return planOverwrite(parameters);
  });
  const item = accept(parameters.Item);
  const stored = storedFormOf(item);
  if (stored.size > MAX_ITEM_BYTES) {
    throw validationError('Item size has exceeded the maximum allowed size');
  }

  const change = {
    kind: 'put',
    item: stored,
    condition,
    returnItemOnConditionFailure: parameters.ReturnValuesOnConditionCheckFailure === 'ALL_OLD',
    returnValues,
  } as const;
  const retry = attemptOf(call);
  return withTable(call, parameters.TableName, (table) => {
    authorizeWrite(call, 'PutItem', table, item, change);
    refuseNestedKeys(table, nestedHeads);
    refuseIndexKeys(table, item);
    return write(call, parameters, table, keyOfItem(table, item), change, retry);
  });
});
