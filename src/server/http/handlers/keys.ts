import { InvariantError } from '../../../base/invariant/index.ts';
import { type KeyAnswer, type KeyCommands, readKeyRequest } from '../../auth/index.ts';
import type { HttpReply, HttpRequest } from '../request.ts';
import type { AdminService } from '../service.ts';
import { answerReply, malformed, unreadable } from './commands.ts';

export async function listKeys(_: HttpRequest, service: AdminService): Promise<HttpReply> {
  return replyOf(await keysOf(service).list());
}

export async function changeKeys(request: HttpRequest, service: AdminService): Promise<HttpReply> {
  const refusal = unreadable(request);
  if (refusal) return refusal;
  const read = readKeyRequest(new TextDecoder().decode(request.body));
  if (typeof read === 'string') return malformed(read);
  // A policy can name keys of items, and credentials have a secret.
  return {
    ...replyOf(await keysOf(service).run(read)),
    command: { ...read, policy: undefined, trust: undefined, credentials: undefined },
  };
}

function keysOf({ administration }: AdminService): KeyCommands {
  if (!administration.keys)
    throw new InvariantError('a node without a master key has let a request for keys pass');
  return administration.keys;
}

function replyOf(answer: KeyAnswer): HttpReply {
  return { ...answerReply(answer), headers: ['Cache-Control', 'no-store'] };
}
