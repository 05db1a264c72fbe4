import { optional, required, structure } from '../decode/collections.ts';
import { printText, type Shape, string } from '../decode/shape.ts';
import { managedTableName } from '../decode/table-name.ts';
import { jsonBytes } from '../encode/body.ts';
import { ApiError } from '../errors.ts';
import { describedTable } from '../plan/table.ts';
import { type Operation, operation } from '../request/operation.ts';

// These operations only read, and concern features that Flotilla does not have yet. Graphical
// clients and Terraform call them by themselves, so they are answered as DynamoDB answers for an
// account or a table that uses none of the features.

const anything: Shape<unknown> = { decode: (json) => json, check() {}, print: printText };

/** A filter that is ignored, since the result is always empty. */
const ignored = optional(anything, 'ignored');

/** An operation that looks up a global table of the older version by name, and never finds one. */
function noGlobalTable(name: string): Operation {
  const input = structure('Input', { GlobalTableName: optional(string()) });
  return operation(name, input, async ({ GlobalTableName = '' }) => {
    throw new ApiError(
      'GlobalTableNotFoundException',
      `Global table not found: Global table with name: '${GlobalTableName}' does not exist.`,
    );
  });
}

export const ABSENT_FROM_ACCOUNT: readonly Operation[] = [
  operation(
    'ListGlobalTables',
    structure('Input', {
      ExclusiveStartGlobalTableName: ignored,
      Limit: ignored,
      RegionName: ignored,
    }),
    async () => jsonBytes({ GlobalTables: [] }),
  ),
  noGlobalTable('DescribeGlobalTable'),
  noGlobalTable('DescribeGlobalTableSettings'),
];

export const ABSENT_FROM_TABLES: readonly Operation[] = [
  operation(
    'DescribeTableReplicaAutoScaling',
    structure('Input', { TableName: required(managedTableName()) }),
    async ({ TableName }, call) => {
      await describedTable(call, TableName);
      return jsonBytes({
        TableAutoScalingDescription: { TableName, TableStatus: 'ACTIVE', Replicas: [] },
      });
    },
  ),
];
