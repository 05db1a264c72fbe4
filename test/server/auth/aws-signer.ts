// Requests that the signer of the AWS SDK has signed, and that a test may change before it sends them.
import { createHash, createHmac } from 'node:crypto';
import http from 'node:http';
import { text } from 'node:stream/consumers';
import { SignatureV4 } from '@smithy/signature-v4';
import type { Credentials } from '../../../src/platform/sigv4/index.ts';

export type Request = Parameters<SignatureV4['presign']>[0];

class Sha256 {
  readonly #hash;

  constructor(key?: unknown) {
    this.#hash = key ? createHmac('sha256', key as Uint8Array) : createHash('sha256');
  }

  update(data: unknown): void {
    this.#hash.update(data as Uint8Array);
  }

  async digest(): Promise<Uint8Array> {
    return this.#hash.digest();
  }
}

export function signerOf({ sessionToken, ...key }: Credentials, service = 'dynamodb'): SignatureV4 {
  const credentials = sessionToken === undefined ? key : { ...key, sessionToken };
  return new SignatureV4({ credentials, region: 'eu-west-1', service, sha256: Sha256 });
}

export function requestOf(operation: string, parameters: object = {}, headers = {}): Request {
  return {
    method: 'POST',
    protocol: 'http:',
    hostname: 'node',
    path: '/',
    headers: {
      host: 'node',
      'content-type': 'application/x-amz-json-1.0',
      'x-amz-target': `DynamoDB_20120810.${operation}`,
      ...headers,
    },
    body: JSON.stringify(parameters),
  };
}

/** Resolves with the status and the body, as one text. `changed` replaces headers. */
export async function sent(
  port: number,
  { method, path, query = {}, headers, body }: Request,
  changed: http.OutgoingHttpHeaders = {},
): Promise<string> {
  const pairs = Object.entries(query).flatMap(([name, values]) =>
    [values ?? ''].flat().map((value) => [name, value].map(encodeURIComponent).join('=')),
  );
  const target = pairs.length > 0 ? `${path}?${pairs.join('&')}` : path;
  // Each request has a new connection, which begins on the fast path.
  const agent = new http.Agent({ keepAlive: true });
  const options = {
    host: '127.0.0.1',
    port,
    method,
    path: target,
    headers: { ...headers, ...changed },
    agent,
  };
  try {
    const response = await new Promise<http.IncomingMessage>((resolve, reject) => {
      http.request(options, resolve).on('error', reject).end(body);
    });
    return `${response.statusCode} ${await text(response)}`;
  } finally {
    agent.destroy();
  }
}
