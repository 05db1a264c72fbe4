import type { StatusPage } from '../../../cluster/node/index.ts';
import { longJsonReply } from '../long-json.ts';
import { textReply } from '../replies.ts';
import type { HttpReply, HttpRequest } from '../request.ts';
import type { AdminService } from '../service.ts';
import { mayScan } from './may-scan.ts';

/** The state of the whole cluster. The query may choose which tables and shards are listed. */
export async function status(
  request: HttpRequest,
  { administration }: AdminService,
): Promise<HttpReply> {
  const parameters = new URLSearchParams(request.query);
  const [table, after, limit, hashStart, hashEnd] = [
    'table',
    'after',
    'limit',
    'hashStart',
    'hashEnd',
  ].map((name) => parameters.get(name) ?? undefined);
  if (limit !== undefined && !/^\d+$/.test(limit))
    return textReply(400, 'limit must be a whole number\n');
  if ([hashStart, hashEnd].some((hash) => hash !== undefined && !/^[0-9a-f]{16}$/.test(hash)))
    return textReply(400, 'a hash must have 16 hexadecimal digits in lower case\n');
  const page: StatusPage = {
    table,
    after,
    hashStart,
    hashEnd,
    limit: limit === undefined ? undefined : Number(limit),
    ...(parameters.get('changing') === 'true' && { changing: true }),
    ...(parameters.get('holes') === 'true' && { holes: true }),
    ...(parameters.get('brief') === 'true' && { brief: true }),
  };
  return longJsonReply(200, await administration.status(page, mayScan(request, administration)));
}
