import type { Table } from '../../../state/controller/index.ts';
import { authorizeGet } from '../access/items.ts';
import { accept, attributeMap } from '../decode/attributes.ts';
import { list, optional, required, structure } from '../decode/collections.ts';
import { string } from '../decode/shape.ts';
import { memberTableName } from '../decode/table-name.ts';
import { checkParameters, placeholdersOf } from '../plan/expressions.ts';
import { keyOfKey, refuseNestedKeys } from '../plan/key.ts';
import { planProjection } from '../plan/projection.ts';
import { traceTable, withTables } from '../plan/table.ts';
import { operation } from '../request/operation.ts';
import { expressionNames, returnConsumedCapacity } from '../request/parameters.ts';
import { orKeyError } from '../transactions/cancellation.ts';
import { ACTIONS_MAX, allFitting, type PlannedGet, runGets } from '../transactions/run.ts';
import { returnedItem } from './get-item.ts';

const member = structure('TransactGetItem', {
  Get: required(
    structure('Get', {
      Key: required(attributeMap()),
      TableName: required(memberTableName()),
      ProjectionExpression: optional(string()),
      ...expressionNames,
    }),
  ),
});

const input = structure('TransactGetItemsInput', {
  ReturnConsumedCapacity: optional(returnConsumedCapacity),
  TransactItems: required(
    list(member, { min: 1, max: ACTIONS_MAX, unseen: () => 'TransactItems' }),
  ),
});

export const transactGetItems = operation('TransactGetItems', input, (parameters, call) => {
  const parsed = parameters.TransactItems.map(({ Get: get }) => {
    traceTable(call, get.TableName);
    checkParameters(get, ['ProjectionExpression'], []);
    const key = accept(get.Key);
    const placeholders = placeholdersOf(get, 'transaction');
    const { projection, nestedHeads } = planProjection(get, placeholders);
    placeholders.requireAllUsed();
    return { name: get.TableName, key, projection, nestedHeads };
  });
  const names = parsed.map(({ name }) => name);
  return withTables(call, names, (tables) => {
    const gets = parsed.map(({ name, key, projection, nestedHeads }) => {
      const table = tables.get(name) as Table;
      authorizeGet(call, 'GetItem', table, key, projection);
      refuseNestedKeys(table, nestedHeads);
      const shown: PlannedGet['shown'] = (item) => unlessEmpty(returnedItem(item, projection));
      return orKeyError(() => ({ table, key: keyOfKey(table, key), shown }));
    });
    const detail = parameters.ReturnConsumedCapacity;
    return runGets(call, allFitting(call, gets, names), { detail, names });
  });
});

/** Unlike GetItem, DynamoDB leaves the item out here if the projection finds nothing. */
function unlessEmpty(json: Uint8Array): Uint8Array | undefined {
  return json.length > '{}'.length ? json : undefined;
}
