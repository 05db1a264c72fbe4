import type { Table } from '../../../state/controller/index.ts';
import { pathsOf } from '../../../state/item/index.ts';
import { type ApiError, validationError } from '../errors.ts';
import { allOf, topLevelNamesOfNested } from '../expression/condition-paths.ts';
import { projectedItem, refuseUnsupportedColumns } from '../partiql/columns.ts';
import { splitWhere } from '../partiql/key-where.ts';
import type { SelectRequest, StatementRequest } from '../partiql/requests.ts';
import { duplicateItem, existenceCondition, planWrite } from '../partiql/writes.ts';
import { keyOfKey, refuseNestedKeys } from '../plan/key.ts';
import { orKeyError } from './cancellation.ts';
import type { PlannedAction, PlannedGet } from './run.ts';

// The statements of ExecuteTransaction.

export function isRead(request: StatementRequest): boolean {
  return request.kind === 'select' && !request.isCondition;
}

/** Returns the error if the statement does not fit the table in a way that cancels the transaction. Throws ValidationException. */
export function planStatement(
  request: StatementRequest,
  table: Table,
  returnsOld: boolean,
): PlannedAction | PlannedGet | ApiError {
  if (request.kind === 'select') {
    refuseUnsupportedColumns(request.columns);
    return request.isCondition
      ? planExists(request, table, returnsOld)
      : planSelect(request, table);
  }
  if (request.kind !== 'insert' && request.returning) {
    throw validationError('RETURNING clause is not supported in ExecuteTransaction.');
  }
  const { key, operation: action, check } = planWrite(request, table, returnsOld);
  if (request.kind !== 'insert') {
    check();
    return { table, key, action };
  }
  const errorFor: PlannedAction['errorFor'] = ({ kind }) =>
    kind === 'condition-failed' ? duplicateItem() : undefined;
  return orKeyError(() => {
    check();
    return { table, key, action, errorFor };
  });
}

function planSelect({ target, where, columns }: SelectRequest, table: Table): PlannedGet {
  if (target.index !== undefined)
    throw validationError('Reads on indices are not supported within transactions.');
  const split = splitWhere(where, table);
  if (!split || split.conditions.length > 0) {
    throw validationError(
      'Select statements within ExecuteTransaction must specify the primary key in the where clause.',
    );
  }
  return {
    table,
    key: keyOfKey(table, split.key),
    shown: ({ json }) => projectedItem(json, columns),
  };
}

function planExists(
  { target, where }: SelectRequest,
  table: Table,
  returnsOld: boolean,
): PlannedAction {
  if (target.index !== undefined)
    throw validationError('Operations on indices are not supported in transactions');
  const split = splitWhere(where, table);
  if (!split || split.conditions.length === 0) {
    throw validationError('EXISTS() must contain a single item read with additional condition');
  }
  refuseNestedKeys(table, topLevelNamesOfNested(split.conditions.flatMap(pathsOf)));
  const exists = existenceCondition('attribute_exists', table);
  const condition = allOf([exists, ...split.conditions]) ?? exists;
  const action = { kind: 'check', condition, returnItemOnConditionFailure: returnsOld } as const;
  return { table, key: keyOfKey(table, split.key), action };
}
