// Requests that several data screens make.
import { BatchWriter } from '../../../src/tools/client/portable.ts';
import { CALLS_IN_FLIGHT, clientFor, dynamodb } from '../api/index.ts';
import type { TableDescription } from './tables/description.ts';
import { fromWire, type Item, toWire, type WireItem } from './values/wire.ts';

export async function describeTable(name: string, signal?: AbortSignal): Promise<TableDescription> {
  type Output = { Table: TableDescription };
  return (await dynamodb<Output>('DescribeTable', { TableName: name }, { signal })).Table;
}

/** Throws if the name of the table now means another one. */
export async function checkSameTable(table: TableDescription, signal: AbortSignal): Promise<void> {
  const { TableName } = table;
  type Output = { Table: TableDescription };
  const { Table } = await dynamodb<Output>(
    'DescribeTable',
    { TableName },
    { signal, isPatient: true },
  );
  if (Table.CreationDateTime !== table.CreationDateTime)
    throw new Error(
      `The table ${TableName} has been replaced by another one of its name. Load this page again.`,
    );
}

/** Reads an item consistently. */
export async function getItem(
  table: string,
  key: Item,
  signal?: AbortSignal,
): Promise<Item | undefined> {
  const input = { TableName: table, Key: toWire(key), ConsistentRead: true };
  const output = await dynamodb<{ Item?: WireItem }>('GetItem', input, { signal });
  return output.Item && fromWire(output.Item);
}

export async function hasItems(TableName: string, signal: AbortSignal): Promise<boolean> {
  const input = { TableName, Limit: 1, Select: 'COUNT', ConsistentRead: true };
  for await (const page of clientFor({ signal }).pages<{ Count: number }>('Scan', input))
    if (page.Count > 0) return true;
  return false;
}

export function listTables(signal: AbortSignal): Promise<string[]> {
  return clientFor({ signal }).tableNames();
}

/** Sends the requests of BatchWriteItem, in no certain order. Their keys must differ. */
export async function writeAll(
  table: string,
  writes: readonly object[],
  signal?: AbortSignal,
): Promise<void> {
  const writer = new BatchWriter(clientFor({ signal, isPatient: true }), table, {
    inFlightMax: CALLS_IN_FLIGHT,
  });
  const [refused] = await writer.write(writes.map((write) => JSON.stringify(write)));
  if (refused) throw refused.refusal;
}
