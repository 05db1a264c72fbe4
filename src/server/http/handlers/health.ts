import { errorReply, textReply } from '../replies.ts';
import type { HttpReply, HttpRequest } from '../request.ts';
import type { Service } from '../service.ts';

/**
 * DynamoDB Local treats `GET /` as a request of the API without a signature. @shelf/jest-dynamodb never reads the response, so that
 * an open connection would keep Jest from exiting.
 */
const UNSIGNED: HttpReply = {
  ...errorReply('MissingAuthenticationTokenException', 'Request is missing Authentication Token'),
  headers: ['Connection', 'close'],
};

/** `GET /`, and the plain check of HAProxy, which is `OPTIONS /`. */
export function root({ method }: HttpRequest, { address, health, rootStatus }: Service): HttpReply {
  const reason = health.ask();
  if (reason) return notReady(reason);
  return rootStatus === 400 && method !== 'OPTIONS'
    ? UNSIGNED
    : textReply(200, `healthy: ${address} `);
}

/**
 * `GET /readyz`: whether the node should get requests. HAProxy lets requests in flight finish only after a 404, for which it can ask. An
 * orchestrator that stops the next node when this one is ready asks for `caught-up`.
 */
export function ready({ query }: HttpRequest, { health }: Service): HttpReply {
  const asked = new URLSearchParams(query);
  const reason = health.ask() ?? (asked.has('caught-up') ? health.lag() : undefined);
  if (health.isLeaving && asked.get('stopping') === '404')
    return textReply(404, `not ready: ${reason}`);
  return reason ? notReady(reason) : textReply(200, 'ready');
}

/** `GET /livez`: that the process serves its port. If it does not, a restart may help. */
export function alive(): HttpReply {
  return textReply(200, 'alive');
}

function notReady(reason: string): HttpReply {
  return textReply(503, `not ready: ${reason}`);
}
