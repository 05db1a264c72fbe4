import { REQUESTS_LIMIT_MAX, TROUBLES } from '../../../base/monitor/index.ts';
import { longJsonReply } from '../long-json.ts';
import { textReply } from '../replies.ts';
import type { HttpReply, HttpRequest } from '../request.ts';
import type { AdminService } from '../service.ts';
import { mayScan } from './may-scan.ts';

/** The recent slow, throttled and failed requests of all nodes, and their hot keys. The query may choose some of the requests. */
export async function requests(
  request: HttpRequest,
  { administration }: AdminService,
): Promise<HttpReply> {
  const { diagnostics } = administration;
  if (!diagnostics) throw new Error('this listener has no requests');
  const given = Object.fromEntries(new URLSearchParams(request.query));
  const { kind, limit = '50' } = given;
  if (!/^\d+$/.test(limit) || Number(limit) > REQUESTS_LIMIT_MAX)
    return textReply(400, `limit must be a whole number up to ${REQUESTS_LIMIT_MAX}\n`);
  if (kind && !TROUBLES.some((one) => one === kind))
    return textReply(400, `the kinds are ${TROUBLES.join(', ')}\n`);
  const filter = { ...given, limit: Number(limit) };
  return longJsonReply(200, await diagnostics.requests(filter, mayScan(request, administration)));
}
