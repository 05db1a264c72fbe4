// GetCallerIdentity of AWS STS, in its query protocol. Tools that have one endpoint for all services call it before anything else.

import { type Caller, DEFAULT_ARN_SCOPE, principalArn, ROOT } from '../../api/policy/index.ts';
import { utf8 } from '../../base/bytes/index.ts';
import { AuthFailure } from '../auth/index.ts';
import { type Answer, type Authentication, CANNOT_CHECK, isChecked } from './guard.ts';
import type { HttpReply, HttpRequest } from './request.ts';
import { targetOf } from './target.ts';

const NAMESPACE = 'https://sts.amazonaws.com/doc/2011-06-15/';
const FORM_TYPE = /^application\/x-www-form-urlencoded\b/i;
/** The form is read before its signature is checked, so that it must be short. */
const FORM_BYTES_MAX = 4096;

/** The codes that STS has for DynamoDB's refusals. */
const CODES: Partial<Record<AuthFailure['error'], string>> = {
  ExpiredTokenException: 'ExpiredToken',
  IncompleteSignatureException: 'IncompleteSignature',
  InvalidSignatureException: 'SignatureDoesNotMatch',
  MissingAuthenticationTokenException: 'MissingAuthenticationToken',
  UnrecognizedClientException: 'InvalidClientTokenId',
};

/** Whether the request names an action, as the query protocol does, and no operation of DynamoDB. */
export function isForSts(request: HttpRequest): boolean {
  return targetOf(request) === undefined && actionOf(request) !== undefined;
}

/** Handles the requests for which {@link isForSts} holds. Any valid key may ask who it is, whatever its policy says (A11). */
export function stsAnswer(
  authentication: Authentication | undefined,
  nextId: () => string,
  arnScope = DEFAULT_ARN_SCOPE,
): Answer {
  return (request) => {
    const action = actionOf(request);
    const answer = (caller: Caller | undefined) =>
      action === 'GetCallerIdentity'
        ? identityReply(caller, arnScope.account, nextId())
        : errorReply(400, 'InvalidAction', 'Flotilla answers only GetCallerIdentity', nextId());
    if (!authentication || !isChecked(request, authentication)) return answer(undefined);
    if (!authentication.authenticator) return refusalReply(CANNOT_CHECK, nextId());
    request.keepBody();
    return authentication.authenticator.identifyFor('sts', request).then((verdict) => {
      if (verdict instanceof AuthFailure) return refusalReply(verdict, nextId());
      request.caller = verdict;
      return answer(verdict);
    });
  };
}

function actionOf(request: HttpRequest): string | undefined {
  const { method, query, body } = request;
  const isForm = method === 'POST' && FORM_TYPE.test(request.header('content-type') ?? '');
  const form = isForm && body.length <= FORM_BYTES_MAX ? Buffer.from(body).toString() : '';
  return new URLSearchParams(`${query}&${form}`).get('Action') ?? undefined;
}

/** Without authentication everybody may do everything, as the root user of the account may. */
function identityReply(caller: Caller | undefined, account: string, requestId: string): HttpReply {
  const isRoot = caller === undefined || caller.name === ROOT;
  const result =
    element('Arn', isRoot ? `arn:aws:iam::${account}:root` : principalArn(caller.name, account)) +
    element('UserId', isRoot ? account : caller.name) +
    element('Account', account);
  const content =
    `<GetCallerIdentityResult>${result}</GetCallerIdentityResult>` +
    `<ResponseMetadata>${element('RequestId', requestId)}</ResponseMetadata>`;
  return xmlReply(200, 'GetCallerIdentityResponse', content, requestId);
}

function refusalReply({ error, message }: AuthFailure, requestId: string): HttpReply {
  const code = CODES[error];
  const reply = errorReply(code ? 403 : 500, code ?? 'InternalFailure', message, requestId);
  return { ...reply, error };
}

function errorReply(status: number, code: string, message: string, requestId: string): HttpReply {
  const type = element('Type', status < 500 ? 'Sender' : 'Receiver');
  const error = `<Error>${type}${element('Code', code)}${element('Message', message)}</Error>`;
  return xmlReply(status, 'ErrorResponse', error + element('RequestId', requestId), requestId);
}

function xmlReply(status: number, root: string, content: string, requestId: string): HttpReply {
  const body = utf8(`<${root} xmlns="${NAMESPACE}">${content}</${root}>\n`);
  return { status, contentType: 'text/xml', body, requestId };
}

export function element(name: string, text: string): string {
  return `<${name}>${text.replace(/[&<>]/g, (one) => `&#${one.charCodeAt(0)};`)}</${name}>`;
}
