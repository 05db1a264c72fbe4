import { utf8Text } from '../../../base/bytes/index.ts';
import { checked, object, oneOf, orMessage, parsedJson, text } from '../../../base/schema/index.ts';
import type { CompactionRequest } from '../../../cluster/node/index.ts';
import { nodeName } from '../operator-command.ts';
import type { HttpReply, HttpRequest } from '../request.ts';
import type { AdminService } from '../service.ts';
import { answerReply, serveCommand } from './commands.ts';

const KINDS = ['plan-compaction', 'start-compaction', 'cancel-compaction'] as const;

/** Plans, starts or cancels the compaction of one node. Its progress is part of the status. */
export async function compaction(
  request: HttpRequest,
  { administration: { compactor } }: AdminService,
): Promise<HttpReply> {
  if (!compactor) throw new Error('this listener has no compactions');
  const read = (body: Uint8Array) =>
    orMessage(() => requestOf(parsedJson(utf8Text(body), 'the body')));
  return serveCommand(request, read, async (asked) => answerReply(await compactor.request(asked)));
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
