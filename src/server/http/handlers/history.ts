import { isTableName } from '../../../api/dynamodb/index.ts';
import { HISTORY_MS } from '../../../base/monitor/index.ts';
import { longJsonReply } from '../long-json.ts';
import { textReply } from '../replies.ts';
import type { HttpReply, HttpRequest } from '../request.ts';
import type { AdminService } from '../service.ts';

/** The samples of all nodes for the last hour, or for the last `seconds` of the query. With `table`, they are those of one table. */
export async function history(
  { query }: HttpRequest,
  { administration }: AdminService,
): Promise<HttpReply> {
  const parameters = new URLSearchParams(query);
  const [seconds, table] = [parameters.get('seconds'), parameters.get('table') ?? undefined];
  if (table !== undefined && !isTableName(table))
    return textReply(400, 'table must be the name of a table\n');
  if (seconds !== null && !/^\d+$/.test(seconds))
    return textReply(400, 'seconds must be a whole number\n');
  const ms = seconds === null ? HISTORY_MS : Math.min(HISTORY_MS, 1000 * Number(seconds));
  if (!administration.history) throw new Error('this listener has no history');
  return longJsonReply(200, await administration.history(ms, table));
}
