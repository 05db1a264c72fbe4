import type { ApiRequest } from '../../../api/dynamodb/index.ts';
import { ROUTE_HEADER } from '../../../base/hints/index.ts';
import { addresseeOf, expiryOf, MISDIRECTED, TRIGGER_AGENT } from '../../../tools/client/index.ts';
import { errorReply, JSON_TYPE } from '../replies.ts';
import type { HttpReply, HttpRequest } from '../request.ts';
import type { Service } from '../service.ts';
import { targetOf } from '../target.ts';
import { callPeer, peerOf } from './regions.ts';
import { intercepted } from './test.ts';

const JSON_TYPES = [JSON_TYPE, 'application/x-amz-json-1.1', 'application/json'];
/**
 * The type that curl gives a body by default. A page of another site cannot send it together with
 * an X-Amz-Target (W1).
 */
const FORM_TYPE = 'application/x-www-form-urlencoded';
const EXPIRED = errorReply(
  'InternalServerError',
  'This attempt has expired, and was not executed. An earlier attempt of its call may have taken effect',
);

const FOR_ANOTHER_PROCESS = errorReply(
  'InternalServerError',
  'This attempt is meant for another process or cluster, and was not executed',
  MISDIRECTED,
);

/** Handles a request of the DynamoDB API. The response has the content type of the request. */
export function callApi(request: HttpRequest, api: Service): HttpReply | Promise<HttpReply> {
  // A page of another site can send text/plain without asking the browser for permission (W1).
  const sent = request.header('content-type');
  const type = sent === JSON_TYPE ? sent : sent?.split(';', 1)[0]?.trim().toLowerCase();
  const isJson = type !== undefined && JSON_TYPES.includes(type);
  if (type !== undefined && type !== FORM_TYPE && !isJson) {
    const message = `Content-Type must be ${JSON_TYPE}`;
    return errorReply('UnknownOperationException', message, 404);
  }
  const { invocationId, attempt } = invocationOf(request);
  if (attempt !== undefined && hasExpired(attempt, api)) return EXPIRED;
  if (attempt !== undefined && isMisdirected(attempt, api)) return FOR_ANOTHER_PROCESS;
  const { body, caller, source, onBackoff, trace } = request;
  // Without a signature the query does not count, since any page could send it (W1).
  const target = caller ? targetOf(request) : request.header('x-amz-target');
  const host = target?.endsWith('.DescribeEndpoints') ? request.header('host') : undefined;
  const route = request.header(ROUTE_HEADER);
  const asked = {
    target,
    invocationId,
    attempt,
    body,
    caller,
    source,
    host,
    onBackoff,
    trace,
    route,
  };
  const peer = api.regions && peerOf(request, api.regions);
  if (api.regions && peer !== undefined) return callPeer(asked, peer, api.regions, api.handle);
  const answer: Promise<HttpReply> =
    api.tests?.settings.intercepts && request.headerValues('user-agent') !== TRIGGER_AGENT
      ? intercepted(asked, api.tests, api.handle)
      : api.handle(asked);
  if (!isJson || type === JSON_TYPE) return answer;
  return answer.then((response) => ({ ...response, contentType: type }));
}

/** `flotilla/client` gives its copies and retries an expiry, since it may be suspended between deciding on one and sending it (FO1). */
function hasExpired(attempt: string, { discovery }: Service): boolean {
  const expires = expiryOf(attempt);
  return expires !== undefined && (discovery?.node.clusterClock.remembered ?? 0) > expires;
}

/** Another cluster may take over an address between two probes of a client, which does not even probe the port of each process (FO2). */
function isMisdirected(attempt: string, { discovery }: Service): boolean {
  const { process, cluster } = addresseeOf(attempt);
  const node = discovery?.node;
  if (process !== undefined) return process !== node?.processOf(node.record.name);
  return cluster !== undefined && cluster !== node?.map.clusterId;
}

/**
 * Newer SDKs number their attempts in one header and older ones in another. The SDKs for PHP and
 * Android have other names for the id and the number.
 */
export function invocationOf(request: HttpRequest): Pick<ApiRequest, 'invocationId' | 'attempt'> {
  const invocationId = request.header('amz-sdk-invocation-id');
  if (invocationId !== undefined) {
    const attempt = request.header('amz-sdk-request') ?? request.header('amz-sdk-retry');
    return { invocationId, attempt };
  }
  const other = request.header('aws-sdk-invocation-id');
  if (other === undefined) return NO_INVOCATION;
  return { invocationId: other, attempt: request.header('aws-sdk-retry') };
}

const NO_INVOCATION = { invocationId: undefined, attempt: undefined };
