import { EVENT_LEVELS, EVENTS_KEPT, EVENTS_LIMIT_MAX } from '../../../base/monitor/index.ts';
import { longJsonReply } from '../long-json.ts';
import { textReply } from '../replies.ts';
import type { HttpReply, HttpRequest } from '../request.ts';
import type { AdminService } from '../service.ts';

/** The recent events of all nodes in one order. The query may choose some of them. */
export async function events(
  { query }: HttpRequest,
  { administration: { diagnostics } }: AdminService,
): Promise<HttpReply> {
  if (!diagnostics) throw new Error('this listener has no events');
  const parameters = new URLSearchParams(query);
  const refuse = (reason: string) => textReply(400, `${reason}\n`);
  const [seconds, limit, level] = ['seconds', 'limit', 'level'].map((name) => parameters.get(name));
  const [nodes, kinds] = ['node', 'event'].map((name) => parameters.get(name)?.split(','));
  if (seconds && !/^\d{1,10}$/.test(seconds)) return refuse('seconds must be a whole number');
  if (limit && !(/^\d+$/.test(limit) && Number(limit) <= EVENTS_LIMIT_MAX))
    return refuse(`limit must be a whole number up to ${EVENTS_LIMIT_MAX}`);
  if (level && level !== 'info' && level !== 'warning')
    return refuse('level must be info or warning');
  if (kinds?.some((kind) => !Object.hasOwn(EVENT_LEVELS, kind)))
    return refuse(`the events are ${Object.keys(EVENT_LEVELS).sort().join(', ')}`);
  const known = diagnostics.nodes();
  if (nodes?.some((name) => !known.includes(name)))
    return refuse(`the nodes are ${known.join(', ')}`);
  const filter = {
    ms: seconds ? 1000 * Number(seconds) : undefined,
    level: level === 'warning' ? level : undefined,
    events: kinds && [...new Set(kinds)],
    limit: limit ? Number(limit) : EVENTS_KEPT,
  } as const;
  const asked = known.filter((name) => nodes?.includes(name) ?? true);
  return longJsonReply(200, await diagnostics.events(filter, asked));
}

/** The versions, options and metrics of all nodes, for `flotilla doctor --bundle`. */
export async function profiles(
  _: HttpRequest,
  { administration: { diagnostics } }: AdminService,
): Promise<HttpReply> {
  if (!diagnostics) throw new Error('this listener has no profiles');
  return longJsonReply(200, await diagnostics.profiles());
}
