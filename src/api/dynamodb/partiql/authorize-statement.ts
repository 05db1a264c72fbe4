import type { Table } from '../../../state/controller/index.ts';
import type { AttributeValue, Condition } from '../../../state/item/index.ts';
import { authorizePage, authorizeWrite, type Partitions } from '../access/items.ts';
import type { Call } from '../call.ts';
import { projectionOf } from './columns.ts';
import { partitionKeyValues } from './key-reads.ts';
import { valuesFor } from './key-values.ts';
import type { StatementRequest } from './requests.ts';

/** Authorizes a statement of PartiQL. With `returnsOld`, it returns the item if its condition fails. */
export function authorizeStatement(
  call: Call,
  request: StatementRequest,
  table: Table,
  returnsOld: boolean,
): void {
  if (request.kind === 'insert') {
    authorizeWrite(call, 'PartiQLInsert', table, request.item, {});
    return;
  }
  const { where } = request;
  const partitions: Partitions = (name) =>
    where && partitionKeyValues(where, name) && namedValues(where, name);
  if (request.kind === 'select') {
    const { target, columns, isCondition } = request;
    // EXISTS ignores its columns: it returns either the whole item or nothing.
    const ofCondition = returnsOld ? undefined : [];
    const projection = isCondition ? ofCondition : projectionOf(columns);
    authorizePage(call, 'PartiQLSelect', table, {
      index: target.index,
      partitions,
      select: undefined,
      projection,
      filter: where,
    });
    return;
  }
  const isUpdate = request.kind === 'update';
  authorizeWrite(call, isUpdate ? 'PartiQLUpdate' : 'PartiQLDelete', table, partitions, {
    condition: where,
    update: isUpdate ? request.update : undefined,
    returnValues: request.returning,
    returnItemOnConditionFailure: returnsOld,
  });
}

/** All values that the key is compared with. A plan may visit a partition even if another term rules its items out. */
function namedValues(condition: Condition, name: string): readonly AttributeValue[] {
  if (condition.kind === 'not') return namedValues(condition.term, name);
  if (condition.kind !== 'and' && condition.kind !== 'or') return valuesFor(name, condition) ?? [];
  return condition.terms.flatMap((term) => namedValues(term, name));
}
