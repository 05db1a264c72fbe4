import { utf8Text } from '../../../base/bytes/index.ts';
import { checked, object, oneOf, orMessage, parsedJson, text } from '../../../base/schema/index.ts';
import type { CompactionRequest } from '../../../cluster/node/index.ts';
import { nodeName } from '../operator-command.ts';
import { jsonReply } from '../replies.ts';
import type { HttpReply, HttpRequest } from '../request.ts';
import type { AdminService } from '../service.ts';
import { malformed, unreadable } from './commands.ts';

const KINDS = ['plan-compaction', 'start-compaction', 'cancel-compaction'] as const;
const STATUSES = { done: 200, refused: 409, unavailable: 503 } as const;

/** Plans, starts or cancels the compaction of one node. Its progress is part of the status. */
export async function compaction(
  request: HttpRequest,
  { administration: { compactor } }: AdminService,
): Promise<HttpReply> {
  if (!compactor) throw new Error('this listener has no compactions');
  const refusal = unreadable(request);
  if (refusal) return refusal;
  const read = orMessage(() => requestOf(parsedJson(utf8Text(request.body), 'the body')));
  if (typeof read === 'string') return malformed(read);
  const answer = await compactor.request(read);
  return { ...jsonReply(STATUSES[answer.outcome], answer), command: read };
}

function requestOf(body: unknown): CompactionRequest {
  const given = checked(body, object, 'the body is not an object');
  const kind = checked(given['kind'], oneOf(...KINDS), `kind must be one of ${KINDS.join(', ')}`);
  const node = checked(given['node'], nodeName, `${kind} needs node: its name`);
  if (kind === 'plan-compaction') return { kind, node };
  if (kind === 'cancel-compaction' && given['id'] === undefined) return { kind, node };
  const message = `${kind} needs id: up to 64 letters, digits and hyphens`;
  return { kind, node, id: checked(given['id'], text(/^[A-Za-z0-9-]{1,64}$/), message) };
}
