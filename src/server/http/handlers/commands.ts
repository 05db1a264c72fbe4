import { InvariantError } from '../../../base/invariant/index.ts';
import { type OperatorCommand, readOperatorCommand } from '../operator-command.ts';
import { jsonReply } from '../replies.ts';
import type { HttpReply, HttpRequest } from '../request.ts';
import type { Administration, AdminService } from '../service.ts';

const COMMAND_BYTES_MAX = 64 * 1024;

/** The JSON response to a command. Statuses: 200, 409, 503, and 400, 403, 413 or 415 for a malformed request. */
export interface CommandAnswer {
  readonly outcome: 'done' | 'refused' | 'unavailable' | 'malformed';
  /** The reason in one line. It is empty when the command was done. */
  readonly reason: string;
  /** Only `forget-nodes` has them, if it was done and there are any: holes and other consequences, in one line each. */
  readonly findings?: readonly string[] | undefined;
}

/** Runs a command of an operator. */
export async function command(
  request: HttpRequest,
  { administration }: AdminService,
): Promise<HttpReply> {
  const refusal = unreadable(request);
  if (refusal) return refusal;
  const read = readOperatorCommand(request.body);
  if (typeof read === 'string') return malformed(read);
  return { ...(await run(read, administration)), command: read };
}

async function run(read: OperatorCommand, administration: Administration): Promise<HttpReply> {
  const outcome = await administration.command(read);
  if (!outcome) {
    return reply(503, 'unavailable', 'the controller gave no answer: it may be done or not');
  }
  switch (outcome.kind) {
    case 'done':
      return jsonReply(200, {
        outcome: 'done',
        reason: '',
        findings: outcome.findings,
      } satisfies CommandAnswer);
    case 'refused':
      return reply(409, 'refused', outcome.reason);
    default:
      throw new InvariantError(`${read.kind} was answered with ${outcome.kind}`);
  }
}

/** The refusal of a command whose body has the wrong type or size. */
export function unreadable(request: HttpRequest): HttpReply | undefined {
  // A page of another site cannot send this type without asking the browser for permission (W1).
  const type = request.header('content-type')?.split(';', 1)[0]?.trim().toLowerCase();
  if (type !== 'application/json') return malformed('Content-Type must be application/json', 415);
  return request.body.length > COMMAND_BYTES_MAX ? malformed('too long', 413) : undefined;
}

export function malformed(reason: string, status = 400): HttpReply {
  return reply(status, 'malformed', reason);
}

function reply(status: number, outcome: CommandAnswer['outcome'], reason = ''): HttpReply {
  const body: CommandAnswer = { outcome, reason };
  return jsonReply(status, body);
}
