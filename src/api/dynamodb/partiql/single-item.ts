import type { ClientAttempt } from '../../../cluster/router/index.ts';
import type { Table } from '../../../state/controller/index.ts';
import type { ItemKey, WriteOperation } from '../../../state/item/index.ts';
import type { Call } from '../call.ts';
import { type Cost, readUnits } from '../encode/capacity.ts';
import { ApiError, orApiError, validationError } from '../errors.ts';
import { charge, withinLimits } from '../plan/charges.ts';
import { keyOfKey } from '../plan/key.ts';
import { failureError } from '../plan/table.ts';
import { authorizeStatement } from './authorize-statement.ts';
import { projectedItem, refuseColumnsInKeys, refuseUnsupportedColumns } from './columns.ts';
import { splitWhere } from './key-where.ts';
import type { SelectRequest, StatementRequest } from './requests.ts';
import { findSource } from './selects.ts';
import { planWrite, runWrite } from './writes.ts';

/** How a statement of a batch reads or writes its one item. */
export interface ItemStatement {
  readonly kind: 'ready';
  readonly table: Table;
  readonly key: ItemKey;
  /** Only a write has one. */
  readonly operation?: WriteOperation;
  /** Resolves with the item of the response, or rejects with an ApiError. `onCost` learns what the statement has cost in either case. */
  run(
    retry: ClientAttempt | undefined,
    onCost: (cost: Cost) => void,
  ): Promise<Uint8Array | undefined>;
}

/** The statement is a valid read or write, but not of one item that it could have. */
export interface RefusedStatement {
  readonly kind: 'refused';
  readonly error: ApiError;
  /** Whether the response names the table. */
  readonly namesTable: boolean;
}

interface ItemOptions {
  readonly consistent: boolean;
  readonly returnsOld: boolean;
}

/** Plans a statement of a batch. Throws AccessDeniedException, or ValidationException if it is not a read or write of the table. */
export function planItem(
  call: Call,
  request: StatementRequest,
  table: Table,
  options: ItemOptions,
): ItemStatement | RefusedStatement {
  authorizeStatement(call, request, table, options.returnsOld);
  if (request.kind === 'select') return planRead(call, request, table, options.consistent);
  const planned = planWrite(request, table, options.returnsOld);
  const error = orApiError(planned.check);
  if (error instanceof ApiError) return { kind: 'refused', error, namesTable: true };
  return {
    kind: 'ready',
    table,
    key: planned.key,
    operation: planned.operation,
    run: async (retry, onCost) => (await runWrite(call, table, planned, retry, onCost)).attributes,
  };
}

/** A read of an item by its key has no filter, and there is none of an index. */
function planRead(
  call: Call,
  { target, where, columns }: SelectRequest,
  table: Table,
  consistent: boolean,
): ItemStatement | RefusedStatement {
  const { index } = findSource(table, target, false);
  refuseUnsupportedColumns(columns);
  const split = index ? undefined : splitWhere(where, table);
  if (split === undefined || split.conditions.length > 0) {
    const error = validationError(
      'Select statements within BatchExecuteStatement must specify the primary key in the where clause.',
    );
    return { kind: 'refused', error, namesTable: false };
  }
  const key = keyOfKey(table, split.key);
  const error = orApiError(() => refuseColumnsInKeys(table, columns));
  if (error instanceof ApiError) return { kind: 'refused', error, namesTable: true };
  return {
    kind: 'ready',
    table,
    key,
    run: (_, onCost) =>
      withinLimits(call, 'read', [{ table, key }], async () => {
        const found = await call.database.read(table, key, consistent, call);
        if (found.kind !== 'found') throw failureError(found);
        const units = readUnits(found.item?.size ?? 0, consistent);
        charge(call, table, 'read', units);
        onCost(units);
        return found.item && projectedItem(found.item.json, columns);
      }),
  };
}
