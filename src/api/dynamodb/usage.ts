import type { TableUsage } from '../../base/monitor/index.ts';
import { tableNameOfArn } from './arn.ts';
import type { Call } from './call.ts';
import { isObject, type JsonObject } from './decode/json.ts';
import { memberIn } from './decode/members.ts';

// What the metrics of tables need to know about a request (O7).

/** Adds to what the call has used of a table. It counts only if the call succeeds. */
export function charge(
  call: Pick<Call, 'usage'>,
  table: string,
  what: Exclude<keyof TableUsage, 'table'>,
  amount: number,
): void {
  let usage = call.usage?.find((one) => one.table === table);
  if (usage === undefined) {
    usage = { table, read: 0, write: 0, unprocessed: 0 };
    if (call.usage) call.usage.push(usage);
    else call.usage = [usage];
  }
  usage[what] += amount;
}

/** The first table that the parameters of a request name, before they are validated. Statements of PartiQL are not parsed for this. */
export function tableNamedIn(json: JsonObject): string | undefined {
  const { TableName, RequestItems, TransactItems } = json;
  if (typeof TableName === 'string') return tableNameOfArn(TableName);
  if (isObject(RequestItems)) return tableNameOfArn(Object.keys(RequestItems)[0] ?? '');
  const member = Array.isArray(TransactItems) ? memberIn(TransactItems[0]) : undefined;
  const action = isObject(member) ? Object.values(member).find(isObject) : undefined;
  const name = action?.['TableName'];
  return typeof name === 'string' ? tableNameOfArn(name) : undefined;
}
