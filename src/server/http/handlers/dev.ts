import { utf8Text } from '../../../base/bytes/index.ts';
import { type DevCommand, type DevControls, LOAD_ACTIONS, NODE_ACTIONS } from '../dev-controls.ts';
import { jsonReply } from '../replies.ts';
import type { HttpReply, HttpRequest } from '../request.ts';
import { type CommandAnswer, malformed, unreadable } from './commands.ts';

export function devState(_: HttpRequest, dev: DevControls): HttpReply {
  return jsonReply(200, dev.state());
}

export async function devCommand(request: HttpRequest, dev: DevControls): Promise<HttpReply> {
  const refusal = unreadable(request);
  if (refusal) return refusal;
  const command = readCommand(request.body);
  if (typeof command === 'string') return malformed(command);
  const reason = await dev.run(command);
  const answer: CommandAnswer = { outcome: reason ? 'refused' : 'done', reason: reason ?? '' };
  return { ...jsonReply(reason ? 409 : 200, answer), command };
}

/** Returns a one-line error message if the body is not a valid command. */
function readCommand(body: Uint8Array): DevCommand | string {
  let members: Record<string, unknown>;
  try {
    members = { ...JSON.parse(utf8Text(body)) };
  } catch {
    return 'the body is not JSON';
  }
  const { kind, node } = members;
  const ofLoad = LOAD_ACTIONS.find((action) => action === kind);
  if (ofLoad) return { kind: ofLoad };
  const ofNode = NODE_ACTIONS.find((action) => action === kind);
  if (!ofNode) return `kind must be one of ${[...NODE_ACTIONS, ...LOAD_ACTIONS].join(', ')}`;
  return typeof node === 'string' ? { kind: ofNode, node } : `${ofNode} needs node: its name`;
}
