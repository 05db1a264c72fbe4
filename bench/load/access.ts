import { createHash } from 'node:crypto';
import { type Credentials, signedHeaders } from '../../src/platform/sigv4/index.ts';
import { AMZ_USER_AGENT, headWithGaps, USER_AGENT } from './sdk-request.ts';

export const ANY_KEY: Credentials = { accessKeyId: 'FLOT0000000000000000', secretAccessKey: 'any' };
/** The port in the header Host, which no node looks at. */
const HEAD = headWithGaps(8000).split('|');

/** How the clients of a cluster sign and connect. Both may change while they run. */
export class Access {
  /** Without a key, the signatures of calls only have the right form, which saves processor time. */
  credentials: Credentials | undefined;
  /** The certificate of the CA. Without it, connections are plain. */
  ca: string | undefined;

  /** A request of the API with the headers of the AWS SDK for JavaScript. `id` is its invocation id. */
  call(operation: string, json: string, id: string, attempt = 1): Buffer {
    if (!this.credentials && attempt === 1) {
      const gaps = [operation, Buffer.byteLength(json), id, id.slice(0, 8), id.slice(0, 8)];
      return Buffer.from(String.raw({ raw: HEAD }, ...gaps) + json);
    }
    return this.#signed('POST', '/', json, {
      'content-type': 'application/x-amz-json-1.0',
      'x-amz-target': `DynamoDB_20120810.${operation}`,
      'x-amz-user-agent': AMZ_USER_AGENT,
      'amz-sdk-invocation-id': id,
      'amz-sdk-request': `attempt=${attempt}; max=3`,
      'x-amz-content-sha256': createHash('sha256').update(json).digest('hex'),
    });
  }

  /** A request that gets a path such as `/metrics`, or posts JSON to it. */
  admin(path: string, posted?: object): Buffer {
    if (!posted) return this.#signed('GET', path, '', {});
    return this.#signed('POST', path, JSON.stringify(posted), {
      'content-type': 'application/json',
    });
  }

  endpointOf(port: number): string {
    return `${this.ca === undefined ? 'http' : 'https'}://127.0.0.1:${port}`;
  }

  #signed(method: string, path: string, text: string, given: Record<string, string>): Buffer {
    const [body, key] = [Buffer.from(text), this.credentials ?? ANY_KEY];
    const headers = { ...given, 'content-length': `${body.length}` };
    const url = new URL(path, 'http://127.0.0.1');
    const all = signedHeaders({ method, url, headers, body }, key, Date.now());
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
