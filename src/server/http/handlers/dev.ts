import { utf8Text } from '../../../base/bytes/index.ts';
import { tryParseJson } from '../../../tools/client/index.ts';
import { type DevCommand, type DevControls, LOAD_ACTIONS, NODE_ACTIONS } from '../dev-controls.ts';
import { jsonReply } from '../replies.ts';
import type { HttpReply, HttpRequest } from '../request.ts';
import { answerReply, serveCommand } from './commands.ts';

export function devState(_: HttpRequest, dev: DevControls): HttpReply {
  return jsonReply(200, dev.state());
}

export function devCommand(request: HttpRequest, dev: DevControls): Promise<HttpReply> {
  return serveCommand(request, readCommand, async (command) => {
    const reason = await dev.run(command);
    return answerReply({ outcome: reason ? 'refused' : 'done', reason: reason ?? '' });
  });
}

/** Returns a one-line error message if the body is not a valid command. */
function readCommand(body: Uint8Array): DevCommand | string {
  const members = tryParseJson(utf8Text(body));
  if (members === undefined) return 'the body is not JSON';
  const { kind, node }: Record<string, unknown> = Object(members);
  const ofLoad = LOAD_ACTIONS.find((action) => action === kind);
  if (ofLoad) return { kind: ofLoad };
  const ofNode = NODE_ACTIONS.find((action) => action === kind);
  if (!ofNode) return `kind must be one of ${[...NODE_ACTIONS, ...LOAD_ACTIONS].join(', ')}`;
  return typeof node === 'string' ? { kind: ofNode, node } : `${ofNode} needs node: its name`;
}
