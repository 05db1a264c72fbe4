import { jsonReply, textReply } from '../replies.ts';
import type { HttpReply, HttpRequest } from '../request.ts';
import type { AdminService } from '../service.ts';

/** The state of the whole cluster. The query may choose which tables are listed. */
export async function status(
  { query }: HttpRequest,
  { administration }: AdminService,
): Promise<HttpReply> {
  const parameters = new URLSearchParams(query);
  const [table, after, limit] = ['table', 'after', 'limit'].map(
    (name) => parameters.get(name) ?? undefined,
  );
  if (limit !== undefined && !/^\d+$/.test(limit))
    return textReply(400, 'limit must be a whole number\n');
  const page = { table, after, limit: limit === undefined ? undefined : Number(limit) };
  return jsonReply(
    200,
    await administration.status({
      ...page,
      ...(parameters.get('changing') === 'true' && { changing: true }),
      ...(parameters.get('holes') === 'true' && { holes: true }),
    }),
  );
}
