// The writes of the item editor. They use `Expected` and `AttributeUpdates`, because an expression has at most 4 KB and so could not
// name all attributes of a wide item.
import type { Request } from '../code/snippets.ts';
import { changedNames, type Item, picked, toWire } from '../values/wire.ts';

export interface Place {
  readonly table: string;
  readonly keyNames: readonly string[];
}

/** Fails if there is an item with the same key. */
export function createRequest(place: Place, item: Item): Request {
  const guard = guardOf(new Map(), place.keyNames);
  return { operation: 'PutItem', input: { TableName: place.table, Item: toWire(item), ...guard } };
}

/**
 * Writes only the attributes that the user has changed, so that one which was added meanwhile stays. It fails if the item differs from
 * `loaded` in any attribute of either version.
 *
 * After such a failure, the user may accept the item as it was `seen` then. It then fails only if the item is gone, or one of the
 * attributes to write has changed again.
 */
export function updateRequest(place: Place, loaded: Item, edited: Item, seen?: Item): Request {
  const changed = changedNames(loaded, edited);
  const values = new Map(Object.entries(toWire(picked(edited, changed))));
  const updates = changed.map((name) => [
    name,
    values.has(name) ? { Action: 'PUT', Value: values.get(name) } : { Action: 'DELETE' },
  ]);
  return {
    operation: 'UpdateItem',
    input: {
      TableName: place.table,
      Key: toWire(picked(loaded, place.keyNames)),
      AttributeUpdates: changed.length > 0 ? Object.fromEntries(updates) : undefined,
      ...guardOf(seen ?? loaded, [...(seen ? place.keyNames : loaded.keys()), ...changed]),
      ReturnValues: 'ALL_NEW',
    },
  };
}

/** Fails if an attribute of `loaded` has changed. */
export function deleteRequest(place: Place, loaded: Item): Request {
  const Key = toWire(picked(loaded, place.keyNames));
  const guard = guardOf(loaded, [...loaded.keys()]);
  return { operation: 'DeleteItem', input: { TableName: place.table, Key, ...guard } };
}

/** Each of these attributes must be as in `item`, or be absent as it is there. */
function guardOf(item: Item, names: readonly string[]): object {
  const values = new Map(Object.entries(toWire(picked(item, names))));
  const expected = names.map((name) => [
    name,
    values.has(name) ? { Value: values.get(name) } : { Exists: false },
  ]);
  return { Expected: Object.fromEntries(expected), ReturnValuesOnConditionCheckFailure: 'ALL_OLD' };
}
