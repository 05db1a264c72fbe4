// Sends a request of the AWS SDK over HTTP, in the form in which the SDK's own handler would.

import http from 'node:http';
import https from 'node:https';
import { Readable } from 'node:stream';
import { uriEncoded } from '../../platform/sigv4/index.ts';
import type { SdkRequest, SdkResponse } from '../../public-types.ts';

/** The SDK gives errors with these codes the name `TimeoutError`, and retries them. */
const TIMEOUT_CODES = ['ECONNRESET', 'EPIPE', 'ETIMEDOUT'];

/** Destroying the result ends it with an error, or breaks the body of its response. */
export function sendOverHttp(
  request: SdkRequest,
  agent: http.Agent,
  end: (outcome: SdkResponse | Error) => void,
): http.ClientRequest {
  const { protocol, hostname, port, method, headers, username, password, body } = request;
  const host = hostname.replace(/^\[|\]$/g, '');
  const auth = (username ?? password) === undefined ? null : `${username ?? ''}:${password ?? ''}`;
  const options = { host, port, method, path: pathOf(request), headers, auth, agent };
  const sent = (protocol === 'https:' ? https : http).request(options, (response) => {
    const lines = Object.entries(response.headers).map(([name, value]) => [name, String(value)]);
    end({
      statusCode: response.statusCode ?? -1,
      reason: response.statusMessage ?? '',
      headers: Object.fromEntries(lines),
      body: response,
    });
  });
  sent.on('error', (error: NodeJS.ErrnoException) => {
    const isTimeout = TIMEOUT_CODES.includes(error.code ?? '');
    end(isTimeout ? Object.assign(error, { name: 'TimeoutError' }) : error);
  });
  if (body instanceof Readable) body.pipe(sent);
  else sent.end(copyOfBody(body));
  return sent;
}

/** A copy of a body that is no stream. */
export function copyOfBody(body: unknown): Buffer {
  if (!ArrayBuffer.isView(body)) return Buffer.from((body ?? '') as string);
  return Buffer.from(new Uint8Array(body.buffer, body.byteOffset, body.byteLength));
}

function pathOf({ path, query = {}, fragment }: SdkRequest): string {
  const pairs = Object.keys(query)
    .sort()
    .flatMap((name) =>
      [query[name]].flat().map((value) => [name, value ?? []].flat().map(uriEncoded).join('=')),
    );
  return `${path}${pairs.length > 0 ? `?${pairs.join('&')}` : ''}${fragment ? `#${fragment}` : ''}`;
}
