import { LAST_REPLICA } from '../../../cluster/regions/index.ts';
import {
  awaitsCopy,
  type CallReceipt,
  changesIndexes,
  type Table,
  visibleStatus,
} from '../../../state/controller/index.ts';
import type { Call } from '../call.ts';
import { required, structure } from '../decode/collections.ts';
import type { Decoded } from '../decode/shape.ts';
import { managedTableName } from '../decode/table-name.ts';
import { jsonBytes } from '../encode/body.ts';
import { describeDeletedTable } from '../encode/table-description.ts';
import { ApiError, validationError } from '../errors.ts';
import { describedTable, failureError, tableInUse, tableNotFound } from '../plan/table.ts';
import { operation } from '../request/operation.ts';
import { ofTable } from '../request/parameters.ts';
import { tableIn } from '../table-calls.ts';

const input = ofTable(structure('DeleteTableInput', { TableName: required(managedTableName()) }));

export const deleteTable = operation('DeleteTable', input, run, replay);

async function run({ TableName: name }: Decoded<typeof input>, call: Call): Promise<Uint8Array> {
  const table = await describedTable(call, name);
  const replicas = table.replication?.peers.length ? call.globalTables : undefined;
  const outcome = await (replicas?.deleteOwn(table, call) ??
    call.database.catalogue.deleteTable(table, call));
  switch (outcome.kind) {
    case 'deleting':
      if (!replicas) await call.database.catalogue.settled(outcome.table);
      return responseOf(call, outcome.table);
    case 'needed':
      throw validationError(`Replica cannot be deleted because ${outcome.reason}.`);
    case 'busy':
      if (changesIndexes(outcome.table.spec)) {
        throw new ApiError(
          'ResourceInUseException',
          'Attempt to change a resource which is still in use: Cannot delete table while indexes are being created, updated, or deleted.',
        );
      }
      if (outcome.table.status === 'ACTIVE' && awaitsCopy(outcome.table)) {
        throw new ApiError(
          'ResourceInUseException',
          'Attempt to change a resource which is still in use: Cannot delete table while a backup, or the first copy for point in time recovery, is being created.',
        );
      }
      throw tableInUse(outcome.table);
    case 'protected':
      throw validationError(
        'Resource cannot be deleted as it is currently protected against deletion. ' +
          'Disable deletion protection first.',
      );
    case 'no-table':
      throw tableNotFound(name);
    default:
      throw failureError(outcome, 'write');
  }
}

async function replay(receipt: CallReceipt, _: unknown, call: Call): Promise<Uint8Array> {
  const { catalogue } = call.database;
  const table = tableIn(receipt);
  await catalogue.settled(table);
  // The deletion of a replica is called off if the replica loses its peers while it drains (U9).
  const now = table.status === 'ACTIVE' ? await catalogue.describeTable(table.spec.name) : table;
  if ('spec' in now && now.id === table.id && visibleStatus(now) === 'ACTIVE')
    throw validationError(`Replica cannot be deleted because ${LAST_REPLICA}.`);
  return responseOf(call, { ...table, status: 'DELETING' });
}

function responseOf({ arnScope }: Call, table: Table): Uint8Array {
  return jsonBytes({ TableDescription: describeDeletedTable(arnScope, table) });
}
