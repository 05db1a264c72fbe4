import type { ClientAttempt, Failure, Written } from '../../../cluster/router/index.ts';
import type { Table } from '../../../state/controller/index.ts';
import {
  type Condition,
  encodeStoredItem,
  type Item,
  type ItemKey,
  pathsInUpdate,
  pathsOf,
  type WriteOperation,
  type WriteOutcome,
} from '../../../state/item/index.ts';
import type { Call } from '../call.ts';
import type { Cost } from '../encode/capacity.ts';
import { ApiError, validationError } from '../errors.ts';
import { allOf, topLevelNamesOfNested } from '../expression/condition-paths.ts';
import { keyAttributes } from '../key-attributes.ts';
import { chargeWrite, withinLimits } from '../plan/charges.ts';
import {
  keyOfItem,
  keyOfKey,
  refuseIndexKeys,
  refuseKeyUpdates,
  refuseNestedKeys,
} from '../plan/key.ts';
import { refuseLargeItem } from '../plan/sizes.ts';
import { writtenOf } from '../plan/write.ts';
import { requireKeyType } from './key-values.ts';
import { splitWhere } from './key-where.ts';
import type { WriteRequest } from './requests.ts';

export interface PlannedWrite {
  readonly key: ItemKey;
  readonly operation: WriteOperation;
  /**
   * Throws the ValidationException of the item operation that the statement stands for. In a batch
   * it is told apart from the errors of the statement itself.
   */
  check(): void;
}

/** Finds the item of a statement that writes. Throws ValidationException. */
export function planWrite(request: WriteRequest, table: Table, returnsOld: boolean): PlannedWrite {
  if (request.kind === 'insert') return planInsert(request.item, table);
  const split = splitWhere(request.where, table);
  if (split === undefined) {
    throw validationError(
      'Where clause does not contain a mandatory equality on all key attributes',
    );
  }
  const { key, conditions } = split;
  const nestedHeads = topLevelNamesOfNested(conditions.flatMap(pathsOf));
  const exists = existenceCondition('attribute_exists', table);
  const options = { returnItemOnConditionFailure: returnsOld };
  if (request.kind === 'update') {
    const { update, returning: returnValues = 'NONE' } = request;
    const condition = allOf([exists, ...conditions]);
    return {
      key: keyOfKey(table, key),
      operation: { kind: 'update', key, update, condition, returnValues, ...options },
      check() {
        refuseKeyUpdates(table, update);
        refuseNestedKeys(table, topLevelNamesOfNested(pathsInUpdate(update)));
        refuseNestedKeys(table, nestedHeads);
      },
    };
  }
  // The condition is about an item that is there. Without one there is nothing to do.
  const condition = allOf(conditions);
  const absent = existenceCondition('attribute_not_exists', table);
  return {
    key: keyOfKey(table, key),
    operation: {
      kind: 'delete',
      condition: condition && { kind: 'or', terms: [absent, condition] },
      returnValues: request.returning ?? 'NONE',
      ...options,
    },
    check() {
      refuseNestedKeys(table, nestedHeads);
    },
  };
}

function planInsert(item: Item, table: Table): PlannedWrite {
  for (const attribute of keyAttributes(table)) {
    const value = item.get(attribute.name);
    if (value === undefined) {
      throw validationError(`Key attribute should be present in the item: Key ${attribute.name}`);
    }
    requireKeyType(attribute, value);
  }
  const stored = encodeStoredItem(item);
  return {
    key: keyOfItem(table, item),
    operation: {
      kind: 'put',
      item: stored,
      condition: existenceCondition('attribute_not_exists', table),
      returnItemOnConditionFailure: false,
      returnValues: 'NONE',
    },
    check() {
      refuseLargeItem(stored);
      refuseIndexKeys(table, item);
    },
  };
}

export function existenceCondition(
  kind: 'attribute_exists' | 'attribute_not_exists',
  table: Table,
): Extract<Condition, { kind: 'attribute_exists' | 'attribute_not_exists' }> {
  return { kind, path: [table.spec.partitionKey.name] };
}

/** Runs the write, and tells `onCost` what it has cost, even if it has failed. Rejects with an ApiError unless it took effect. */
export function runWrite(
  call: Call,
  table: Table,
  { key, operation }: PlannedWrite,
  retry: ClientAttempt | undefined,
  onCost: (cost: Cost) => void,
): Promise<Written> {
  return withinLimits(call, 'write', [{ table, key }], async () => {
    const outcome = await call.database.write(table, key, operation, retry, call);
    onCost(chargeWrite(call, table, operation, outcome));
    return writtenBy(operation, outcome);
  });
}

/** Throws an ApiError unless the write of a statement took effect. */
export function writtenBy({ kind }: WriteOperation, outcome: WriteOutcome | Failure): Written {
  // The only condition of an INSERT is that there is no such item.
  if (outcome.kind === 'condition-failed' && kind === 'put') throw duplicateItem();
  return writtenOf(outcome);
}

export function duplicateItem(): ApiError {
  return new ApiError('DuplicateItemException', 'Duplicate primary key exists in table');
}
