import { storedFormOf } from '../../../state/item/index.ts';
import { authorizeWrite } from '../access/items.ts';
import { accept, attributeMap } from '../decode/attributes.ts';
import { required, structure } from '../decode/collections.ts';
import { tableName } from '../decode/table-name.ts';
import { checkParameters } from '../plan/expressions.ts';
import { keyOfItem, refuseIndexKeys, refuseNestedKeys } from '../plan/key.ts';
import { attemptOf } from '../plan/retry-token.ts';
import { refuseLargeItem } from '../plan/sizes.ts';
import { withTable } from '../plan/table.ts';
import { planOverwrite, write } from '../plan/write.ts';
import { asOnlyError, validatedAs } from '../request/older-validation.ts';
import { operation } from '../request/operation.ts';
import { writeParameters } from '../request/parameters.ts';

const TableName = required(tableName());
const Item = required(attributeMap());

const input = validatedAs('PutItem', {
  ...structure('PutItemInput', { TableName, Item, ...writeParameters }),
  items: { path: [] },
});

export const putItem = operation('PutItem', input, (parameters, call) => {
  const { returnValues, condition, nestedHeads } = asOnlyError(parameters, () => {
    checkParameters(parameters, ['ConditionExpression'], ['Expected', 'ConditionalOperator']);
    return planOverwrite(parameters, parameters.Item);
  });
  const item = accept(parameters.Item);
  const stored = storedFormOf(item);
  refuseLargeItem(stored);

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
