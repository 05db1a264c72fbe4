import { type ApiRequest, mayReplicate } from '../../../api/dynamodb/index.ts';
import { REPLICATE } from '../../../api/policy/index.ts';
import { utf8, utf8Text } from '../../../base/bytes/index.ts';
import { errorReply } from '../replies.ts';
import type { HttpReply, HttpRequest } from '../request.ts';
import type { PeerRegions, Service } from '../service.ts';

export const REGIONS_PATH = '/_flotilla/regions';
/** A page of another site cannot send this type without asking the browser for permission (W1). */
export const MESSAGE_TYPE = 'application/vnd.flotilla.regions';

const NO_PEERS = errorReply(
  'UnknownOperationException',
  'This node has no peers in other regions',
  404,
);
const SIGNED_REGION = /Credential=[^/]*\/\d{8}\/([^/]+)\//;

/** Takes a message of another region. */
export async function receiveMessage(
  request: HttpRequest,
  { regions }: Service,
): Promise<HttpReply> {
  if (!regions) return NO_PEERS;
  if (request.header('content-type') !== MESSAGE_TYPE)
    return errorReply('UnknownOperationException', `Content-Type must be ${MESSAGE_TYPE}`, 415);
  const { caller, source } = request;
  request.keepBody();
  const body = await regions.receiver.receive(request.body, (name, table) =>
    mayReplicate(caller, source, name, table),
  );
  if (body) return { status: 200, contentType: 'application/json', body };
  return errorReply(
    'AccessDeniedException',
    `The key ${caller?.name} is not authorized to perform: ${REPLICATE}`,
    403,
  );
}

/** The peer for whose region a request is signed, in its header or its query. */
export function peerOf(request: HttpRequest, { forwarders }: PeerRegions): string | undefined {
  const signed =
    request.header('authorization') ??
    `Credential=${new URLSearchParams(request.query).get('X-Amz-Credential')}`;
  const region = SIGNED_REGION.exec(signed)?.[1];
  return region !== undefined && forwarders.has(region) ? region : undefined;
}

/** Answers a request of the API that is signed for the region of a peer. */
export async function callPeer(
  asked: ApiRequest,
  region: string,
  regions: PeerRegions,
  handle: Service['handle'],
): Promise<HttpReply> {
  const { target = '', invocationId } = asked;
  const send = async (body: string) =>
    regions.forwarders
      .get(region)?.(target, body, invocationId)
      .catch(() => undefined);
  if (!regions.sharesPort) return handle({ ...asked, forwarding: { region, send } });
  const response = await send(utf8Text(asked.body));
  return response
    ? { status: response.status, body: utf8(response.text) }
    : errorReply('InternalServerError', `No node of ${region} answers`);
}
