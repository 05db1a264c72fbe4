import { mayAdminister } from '../../api/policy/index.ts';
import { type Authenticator, AuthFailure, type AuthOutcome } from '../auth/index.ts';
import { errorReply } from './replies.ts';
import type { HttpReply, HttpRequest } from './request.ts';

/** Who may call a route of a node that runs with authentication (Z1). */
export type Access =
  | 'anybody'
  /** The holder of any key. The API then decides on each operation. */
  | 'key'
  | {
      /** The action that the caller's policy must allow. */
      readonly action: `flotilla:${string}`;
      /** The route needs a caller even if the node runs without authentication. */
      readonly always?: true;
      /** HTTP Basic authentication is accepted, for programs that cannot sign. */
      readonly takesPassword?: true;
    };

export interface Authentication {
  readonly authenticator: Authenticator;
  /** False on a node that has a master key, but still serves everybody. */
  readonly isRequired: boolean;
}

export type Answer = (request: HttpRequest) => HttpReply | Promise<HttpReply>;

const NO_MASTER_KEY = new AuthFailure(
  'AccessDeniedException',
  'This node runs without --master-key',
);

/** Lets only those requests through to `answer` that have this access. Nothing of a body is parsed before. */
export function guarded(
  answer: Answer,
  access: Access,
  authentication: Authentication | undefined,
): Answer {
  if (access === 'anybody') return answer;
  const { action, always, takesPassword } = access === 'key' ? NO_ACTION : access;
  if (!always && !authentication?.isRequired) return answer;
  // DynamoDB refuses with 400. Programs that read the other paths expect 403.
  const refuse = ({ error, message }: AuthFailure): HttpReply => {
    const status = action === undefined || error === 'InternalServerError' ? undefined : 403;
    // Only refusals of the API are counted, as those of an unknown operation.
    const operation = action === undefined ? '' : undefined;
    return { ...errorReply(error, message, status), operation };
  };
  if (!authentication) return () => refuse(NO_MASTER_KEY);
  const { authenticator } = authentication;

  const decide = (request: HttpRequest, verdict: AuthOutcome) => {
    if (verdict instanceof AuthFailure) return refuse(verdict);
    request.caller = verdict;
    if (action === undefined || mayAdminister(verdict, action, request.source))
      return answer(request);
    const text = `The key ${verdict.name} is not authorized to perform: ${action}`;
    return refuse(new AuthFailure('AccessDeniedException', text));
  };
  const decideLater = async (request: HttpRequest) => {
    request.keepBody();
    return decide(request, await authenticator.identifyLater(request, takesPassword));
  };
  return (request) => {
    const verdict = request.verdict ?? authenticator.identify(request, takesPassword);
    return verdict === undefined ? decideLater(request) : decide(request, verdict);
  };
}

const NO_ACTION = { action: undefined, always: false, takesPassword: false };
