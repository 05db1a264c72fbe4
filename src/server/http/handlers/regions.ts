import {
  type ApiRequest,
  AuditTrail,
  attemptNumber,
  replicationGate,
} from '../../../api/dynamodb/index.ts';
import { REPLICATE } from '../../../api/policy/index.ts';
import { utf8, utf8Text } from '../../../base/bytes/index.ts';
import type { Gate, MessageEffect } from '../../../cluster/regions/index.ts';
import { AUDIT_BEHIND, type AuditScope, includesScope } from '../audit-scope.ts';
import { errorReply } from '../replies.ts';
import type { HttpReply, HttpRequest } from '../request.ts';
import type { PeerRegions, Service } from '../service.ts';

/** A page of another site cannot send this type without asking the browser for permission (W1). */
export const MESSAGE_TYPE = 'application/vnd.flotilla.regions';

const NO_PEERS = errorReply(
  'UnknownOperationException',
  'This node has no peers in other regions',
  404,
);
const SIGNED_REGION = /Credential=[^/]*\/\d{8}\/([^/]+)\//;

/** The narrowest scope of the audit log that has each kind of message. */
const SCOPES: Readonly<Record<MessageEffect, AuditScope>> = {
  create: 'control',
  delete: 'control',
  settings: 'control',
  write: 'writes',
  read: 'all',
};

/**
 * Handles a message from another region, or a request of `flotilla regions` in JSON. Rates, policies and the audit log apply as for
 * clients.
 */
export async function receiveMessage(
  request: HttpRequest,
  { regions, audit, handle }: Service,
): Promise<HttpReply> {
  if (!regions) return NO_PEERS;
  const type = request.header('content-type');
  if (type !== MESSAGE_TYPE && type !== 'application/json')
    return errorReply('UnknownOperationException', `Content-Type must be ${MESSAGE_TYPE}`, 415);
  const { caller, source } = request;
  request.keepBody();
  if (caller?.rate !== undefined) {
    // The API keeps the rates of the keys, and a request without an operation only counts against them.
    const counted = await handle({ target: undefined, body: new Uint8Array(0), caller });
    if (counted.error === 'ThrottlingException') return counted;
  }
  const trail = new AuditTrail();
  const byPolicy = replicationGate(caller, source, trail);
  const seen = { isRecorded: false, isBehind: false };
  const gate: Gate = (name, table, intent) => {
    seen.isRecorded = audit !== undefined && includesScope(audit, SCOPES[intent]);
    seen.isBehind = seen.isRecorded && audit?.isStrict === true && audit.log.isBehind;
    return !seen.isBehind && byPolicy(name, table, intent);
  };
  const body = await (type === MESSAGE_TYPE
    ? regions.receiver.receive(request.body, gate, { isFenced: source.isFenced })
    : regions.receiver.recover(request.body, gate));
  if (seen.isBehind) return AUDIT_BEHIND;
  if (!body) {
    const text = `The key ${caller?.name} is not authorized to perform: ${REPLICATE}`;
    return { ...errorReply('AccessDeniedException', text, 403), trail };
  }
  const reply = { status: 200, contentType: 'application/json', body };
  return seen.isRecorded
    ? { ...reply, trail, command: { outcome: JSON.parse(utf8Text(body)).kind } }
    : reply;
}

/** The peer for whose region a request is signed, in its header or its query. */
export function peerOf(request: HttpRequest, { forwarders }: PeerRegions): string | undefined {
  const signed =
    request.header('authorization') ??
    `Credential=${new URLSearchParams(request.query).get('X-Amz-Credential')}`;
  const region = SIGNED_REGION.exec(signed)?.[1];
  return region !== undefined && forwarders.has(region) ? region : undefined;
}

/** Handles a request of the API that is signed for the region of a peer. */
export async function callPeer(
  asked: ApiRequest,
  region: string,
  regions: PeerRegions,
  handle: Service['handle'],
): Promise<HttpReply> {
  const { target = '', invocationId, attempt } = asked;
  const send = async (body: string) =>
    regions.forwarders
      .get(region)?.(target, body, invocationId, attemptNumber(attempt))
      .catch(() => undefined);
  if (!regions.sharesPort) return handle({ ...asked, forwarding: { region, send } });
  const response = await send(utf8Text(asked.body));
  return response
    ? { status: response.status, body: utf8(response.text) }
    : errorReply('InternalServerError', `No node of ${region} answers`);
}
