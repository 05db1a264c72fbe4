import { createHash } from 'node:crypto';
import type { ClusterStatus } from '../../../src/cluster/node/index.ts';
import { type Credentials, signedHeaders } from '../../../src/platform/sigv4/index.ts';
import { AMZ_USER_AGENT, USER_AGENT } from '../../load/sdk-request.ts';
import { type Reply, Wire } from './wire.ts';

const TIMEOUT_MS = 10_000;

/** How the clients of a cluster sign and connect. Both may change while they run. */
export class Access {
  credentials: Credentials = { accessKeyId: 'FLOT0000000000000000', secretAccessKey: 'any' };
  /** The certificate of the CA. Without it, connections are plain. */
  ca: string | undefined;

  /** A request of the API with the headers that the AWS SDK for JavaScript signs. */
  call(operation: string, parameters: object, invocationId: string, attempt = 1): Buffer {
    const body = Buffer.from(JSON.stringify(parameters));
    return this.#signed('POST', '/', body, {
      'content-type': 'application/x-amz-json-1.0',
      'x-amz-target': `DynamoDB_20120810.${operation}`,
      'x-amz-user-agent': AMZ_USER_AGENT,
      'amz-sdk-invocation-id': invocationId,
      'amz-sdk-request': `attempt=${attempt}; max=3`,
      'x-amz-content-sha256': createHash('sha256').update(body).digest('hex'),
    });
  }

  /** Sends a request over a connection of its own. Rejects if there is no response. */
  async send(port: number, request: Buffer): Promise<Reply> {
    const wire = new Wire(port, this.ca);
    const timer = setTimeout(() => wire.close(), TIMEOUT_MS);
    try {
      return await wire.request(request);
    } finally {
      clearTimeout(timer);
      wire.close();
    }
  }

  async status(port: number): Promise<ClusterStatus> {
    return JSON.parse(await this.admin(port, '/_flotilla/status')) as ClusterStatus;
  }

  /** Gets a path such as `/metrics`, or posts JSON to it. Returns the body, and rejects unless the status is 200. */
  async admin(port: number, path: string, posted?: object): Promise<string> {
    const request = posted
      ? this.#signed('POST', path, Buffer.from(JSON.stringify(posted)), {
          'content-type': 'application/json',
        })
      : this.#signed('GET', path, Buffer.alloc(0), {});
    const { status, body } = await this.send(port, request);
    if (status !== 200) throw new Error(`${path} was answered with ${status}: ${body}`);
    return body;
  }

  endpointOf(port: number): string {
    return `${this.ca === undefined ? 'http' : 'https'}://127.0.0.1:${port}`;
  }

  #signed(method: string, path: string, body: Buffer, given: Record<string, string>): Buffer {
    const headers = { ...given, 'content-length': `${body.length}` };
    const url = new URL(path, 'http://127.0.0.1');
    const all = signedHeaders({ method, url, headers, body }, this.credentials, Date.now());
    const lines = Object.entries({
      ...all,
      'user-agent': USER_AGENT,
      Connection: 'keep-alive',
    }).map(([name, value]) => `${name}: ${value}\r\n`);
    return Buffer.concat([
      Buffer.from(`${method} ${path} HTTP/1.1\r\n${lines.join('')}\r\n`),
      body,
    ]);
  }
}
