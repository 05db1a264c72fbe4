import { optional, required, structure } from '../decode/collections.ts';
import { printText, type Shape, string } from '../decode/shape.ts';
import { managedTableName } from '../decode/table-name.ts';
import { jsonBytes } from '../encode/body.ts';
import { ApiError, type ErrorName } from '../errors.ts';
import { describedTable } from '../plan/table.ts';
import { type Operation, operation } from '../request/operation.ts';

// These operations only read, and concern features that Flotilla does not have yet. Graphical
// clients and Terraform call them by themselves, so they are answered as DynamoDB answers for an
// account or a table that uses none of the features.

const anything: Shape<unknown> = { decode: (json) => json, check() {}, print: printText };

/** Filter parameters that are ignored, since the result is always empty. */
function ignoredFilters(names: string) {
  const fields = names.split(' ').map((name) => [name, optional(anything, 'ignored')] as const);
  return Object.fromEntries(fields.filter(([name]) => name !== ''));
}

/** A list operation whose result is always empty. */
function emptyList(name: string, member: string, parameters: string): Operation {
  const answer = { [member]: [] };
  return operation(name, structure('Input', ignoredFilters(parameters)), async () =>
    jsonBytes(answer),
  );
}

const ofTable = structure('Input', { TableName: required(managedTableName()) });

/** An operation that shows a setting of a table, which must exist. */
function unusedByTable(name: string, members: (tableName: string) => object): Operation {
  return operation(name, ofTable, async (parameters, call) => {
    await describedTable(call, parameters.TableName);
    return jsonBytes(members(parameters.TableName));
  });
}

/** An operation that looks up a resource by name, and never finds one. */
function nothingBy(
  name: string,
  member: string,
  error: ErrorName,
  message: (named: string) => string,
): Operation {
  const input = structure('Input', { [member]: optional(string()) });
  return operation(name, input, async (parameters) => {
    throw new ApiError(error, message(String(parameters[member] ?? '')));
  });
}

const globalTableNotFound = (named: string) =>
  `Global table not found: Global table with name: '${named}' does not exist.`;

export const ABSENT_FROM_ACCOUNT: readonly Operation[] = [
  emptyList('ListGlobalTables', 'GlobalTables', 'ExclusiveStartGlobalTableName Limit RegionName'),

  nothingBy(
    'DescribeGlobalTable',
    'GlobalTableName',
    'GlobalTableNotFoundException',
    globalTableNotFound,
  ),
  nothingBy(
    'DescribeGlobalTableSettings',
    'GlobalTableName',
    'GlobalTableNotFoundException',
    globalTableNotFound,
  ),
];

export const ABSENT_FROM_TABLES: readonly Operation[] = [
  unusedByTable('DescribeTableReplicaAutoScaling', (name) => ({
    TableAutoScalingDescription: { TableName: name, TableStatus: 'ACTIVE', Replicas: [] },
  })),
];
