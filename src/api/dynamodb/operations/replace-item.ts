import { fitsItemLimit, storedFormOf } from '../../../state/item/index.ts';
import { authorizeWrite } from '../access/items.ts';
import { accept, attributeMap } from '../decode/attributes.ts';
import { optional, structure } from '../decode/collections.ts';
import { validationError } from '../errors.ts';
import { keyOfKey, refuseIndexKeys } from '../plan/key.ts';
import { attemptOf } from '../plan/retry-token.ts';
import { withTable } from '../plan/table.ts';
import { write } from '../plan/write.ts';
import { operation } from '../request/operation.ts';
import { keyParameters } from '../request/parameters.ts';

const input = structure('FlotillaReplaceItemInput', {
  ...keyParameters,
  ExpectedItem: optional(attributeMap()),
  Item: optional(attributeMap()),
});

/**
 * Puts `Item`, or deletes the item if there is none, provided that the stored item equals `ExpectedItem`, or both are missing (P24). No
 * condition of DynamoDB can say that an item has no further attribute. If it fails, the error has the stored item.
 */
export const replaceItem = operation('FlotillaReplaceItem', input, (parameters, call) => {
  const { TableName, ExpectedItem, Item } = parameters;
  const key = accept(parameters.Key);
  const expected = ExpectedItem ? accept(ExpectedItem) : new Map();
  const item = Item && new Map([...accept(Item), ...key]);
  if ([expected, item].some((one) => one && !fitsItemLimit(one)))
    throw validationError('Item size has exceeded the maximum allowed size');

  const change = {
    ...(item ? { kind: 'put' as const, item: storedFormOf(item) } : { kind: 'delete' as const }),
    condition: { kind: 'item_equals', item: expected },
    returnItemOnConditionFailure: true,
    returnValues: 'NONE',
  } as const;
  const retry = attemptOf(call);
  return withTable(call, TableName, (table) => {
    authorizeWrite(call, item ? 'PutItem' : 'DeleteItem', table, item ?? key, change);
    if (item) refuseIndexKeys(table, item);
    return write(call, { TableName }, table, keyOfKey(table, key), change, retry);
  });
});
