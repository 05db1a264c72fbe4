import { InvariantError } from '../../../base/invariant/index.ts';
import { type OperatorCommand, readOperatorCommand } from '../operator-command.ts';
import { jsonReply } from '../replies.ts';
import type { HttpReply, HttpRequest } from '../request.ts';
import type { Administration, AdminService } from '../service.ts';

const COMMAND_BYTES_MAX = 64 * 1024;
const STATUSES = { done: 200, refused: 409, unavailable: 503, malformed: 400 };

/** The JSON response to a command. Statuses: 200, 409, 503, and 400, 403, 413 or 415 for a malformed request. */
export interface CommandAnswer {
  readonly outcome: 'done' | 'refused' | 'unavailable' | 'malformed';
  /** The reason in one line. It is empty when the command was done. */
  readonly reason: string;
  /** Only `forget-nodes` has them, if it was done and there are any: holes and other consequences, in one line each. */
  readonly findings?: readonly string[] | undefined;
}

/** Runs a command of an operator. */
export function command(request: HttpRequest, service: AdminService): Promise<HttpReply> {
  return serveCommand(request, readOperatorCommand, async (read) =>
    answerReply(await run(read, service.administration)),
  );
}

async function run(read: OperatorCommand, administration: Administration): Promise<CommandAnswer> {
  const outcome = await administration.command(read);
  switch (outcome?.kind) {
    case undefined:
      return {
        outcome: 'unavailable',
        reason: 'the controller gave no answer: it may be done or not',
      };
    case 'done':
      return { outcome: 'done', reason: '', findings: outcome.findings };
    case 'refused':
      return { outcome: 'refused', reason: outcome.reason };
    default:
      throw new InvariantError(`${read.kind} was answered with ${outcome?.kind}`);
  }
}

/** Runs the command in the body, unless `read` returns a mistake. The reply has it for the audit log. */
export async function serveCommand<Command extends object>(
  request: HttpRequest,
  read: (body: Uint8Array) => Command | string,
  serve: (command: Command) => Promise<HttpReply>,
): Promise<HttpReply> {
  const refusal = unreadable(request);
  if (refusal) return refusal;
  const command = read(request.body);
  return typeof command === 'string' ? malformed(command) : { command, ...(await serve(command)) };
}

/** The refusal of a command whose body has the wrong type or size. */
export function unreadable(request: HttpRequest): HttpReply | undefined {
  // A page of another site cannot send this type without asking the browser for permission (W1).
  const type = request.header('content-type')?.split(';', 1)[0]?.trim().toLowerCase();
  if (type !== 'application/json') return malformed('Content-Type must be application/json', 415);
  return request.body.length > COMMAND_BYTES_MAX ? malformed('too long', 413) : undefined;
}

export function malformed(reason: string, status = 400): HttpReply {
  return { ...answerReply({ outcome: 'malformed', reason }), status };
}

export function answerReply(answer: CommandAnswer): HttpReply {
  return jsonReply(STATUSES[answer.outcome], answer);
}
