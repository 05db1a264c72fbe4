import http from 'node:http';
import https from 'node:https';
import type { BackupStore, BucketObject, StoreFailure } from '../../base/ports/index.ts';
import { StoreError } from '../../base/ports/index.ts';
import type { Credentials } from '../sigv4/index.ts';
import { SigningKey, timeText } from '../sigv4/index.ts';
import { bounded, CALL_MS_MAX, checkName } from './calls.ts';
import { NODE_CODEC, plain } from './codec.ts';

export interface S3Options {
  /** `s3://BUCKET` or `s3://BUCKET/PREFIX`. */
  readonly location: string;
  /** The URL of the bucket, and the prefix of all keys. The prefix is empty or ends with a slash. */
  readonly bucket: URL;
  readonly prefix: string;
  readonly region: string;
  /** Called for each request, so that credentials can be rotated. */
  readonly credentials: () => Promise<Credentials>;
  readonly limitMs?: number | undefined;
}

interface S3Request {
  readonly method: 'GET' | 'PUT' | 'DELETE';
  readonly key: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
  readonly bytesMax?: number;
  /** Asks for `bytesMax` bytes of the object with this ETag. */
  readonly part?: { readonly offset: number; readonly version: string };
}

/** The most that is read of a page of a listing or of an error. */
const ANSWER_BYTES_MAX = 8 * 1024 * 1024;
const CONNECTIONS_MAX = 16;

const REFUSALS = new Map<string | undefined, StoreFailure>([
  ['AccessDenied', 'denied'],
  ['InvalidAccessKeyId', 'denied'],
  ['InvalidObjectState', 'denied'],
  ['KeyTooLongError', 'denied'],
  ['NoSuchBucket', 'no-bucket'],
  ['PreconditionFailed', 'changed'],
]);

/** A bucket. Each file is small enough for one request, and nothing relies on conditional writes, which not every service has. */
export class S3Store implements BackupStore {
  readonly location: string;
  readonly codec = NODE_CODEC;
  readonly #options: S3Options;
  readonly #transport: typeof http | typeof https;
  readonly #agent: http.Agent;

  constructor(options: S3Options) {
    this.location = options.location;
    this.#options = options;
    this.#transport = options.bucket.protocol === 'https:' ? https : http;
    this.#agent = new this.#transport.Agent({
      keepAlive: true,
      maxSockets: CONNECTIONS_MAX,
      timeout: 5_000,
    });
  }

  async put(name: string, body: Uint8Array): Promise<void> {
    await this.#call('writing', name, { method: 'PUT', key: this.#options.prefix + name, body });
  }

  get(name: string, bytesMax: number): Promise<Uint8Array | undefined> {
    return this.#call('reading', name, {
      method: 'GET',
      key: this.#options.prefix + name,
      bytesMax,
    });
  }

  async delete(name: string): Promise<void> {
    await this.#call('deleting', name, { method: 'DELETE', key: this.#options.prefix + name });
  }

  async *list(folder: string): AsyncIterable<string> {
    const prefix = `${this.#options.prefix}${folder}/`;
    for await (const page of this.#pages(folder, { prefix, delimiter: '/' })) {
      for (const key of [...textsOf(page, 'Key'), ...textsOf(page, 'Prefix')]) {
        if (key.startsWith(prefix) && key !== prefix)
          yield key.slice(prefix.length).replace(/\/$/, '');
      }
    }
  }

  async *objects(start: string): AsyncIterable<BucketObject> {
    const { prefix } = this.#options;
    for await (const page of this.#pages(`${start}*`, { prefix: prefix + start })) {
      for (const entry of page.split('<Contents>').slice(1)) {
        const [key, size, version] = ['Key', 'Size', 'ETag'].map((name) => textsOf(entry, name)[0]);
        if (!key?.startsWith(prefix + start) || !/^\d{1,15}$/.test(size ?? ''))
          throw new StoreError(`listing ${this.location}/${start}*: the answer has a wrong entry`);
        yield { key: key.slice(prefix.length), bytes: Number(size), version: version ?? '*' };
      }
    }
  }

  async read({ key, version }: BucketObject, offset: number, length: number): Promise<Uint8Array> {
    const bytes = await this.#call('reading', key, {
      method: 'GET',
      key: this.#options.prefix + key,
      bytesMax: length,
      part: { offset, version },
    });
    if (bytes?.length === length) return bytes;
    throw new StoreError(`${this.location}/${key} has changed`, 'changed');
  }

  async *#pages(name: string, wanted: Readonly<Record<string, string>>): AsyncIterable<string> {
    let token: string | undefined;
    do {
      const query = { 'list-type': '2', ...wanted, ...(token && { 'continuation-token': token }) };
      const page = new TextDecoder().decode(
        await this.#call('listing', name, { method: 'GET', key: '', query }),
      );
      const last = token;
      [token] = textsOf(page, 'NextContinuationToken');
      const isWhole =
        page.includes('</ListBucketResult>') &&
        (token ? token !== last : textsOf(page, 'IsTruncated')[0] !== 'true');
      if (!isWhole)
        throw new StoreError(
          `listing ${this.location}/${name}: the answer is not a complete list of S3`,
        );
      yield page;
    } while (token);
  }

  /** Resolves with undefined if there is no such key. A bucket that does not exist is an error. */
  async #call(verb: string, name: string, request: S3Request): Promise<Uint8Array | undefined> {
    checkName(name);
    return bounded(
      `${verb} ${this.location}/${name}`,
      this.#options.limitMs ?? CALL_MS_MAX,
      async (signal) => {
        const response = await this.#send(request, signal);
        const { statusCode: status = 0 } = response;
        // A service that ignores the range answers 200, with the beginning of the object.
        const isDone = request.part?.offset ? status === 206 : [200, 204, 206].includes(status);
        const body = await bodyOf(response, (isDone && request.bytesMax) || ANSWER_BYTES_MAX);
        if (isDone) return body;
        const text = new TextDecoder().decode(body);
        const [code] = textsOf(text, 'Code');
        if (code === 'NoSuchKey' && request.method !== 'PUT') return undefined;
        const said = [code, ...textsOf(text, 'Message')]
          .filter(Boolean)
          .join(': ')
          .replace(/[^ -~]/g, ' ')
          .slice(0, 300);
        throw new StoreError(
          `the service answers ${status}${said && ` ${said}`}`,
          REFUSALS.get(code),
        );
      },
    );
  }

  async #send(
    { method, key, query = {}, body = new Uint8Array(0), bytesMax = 0, part }: S3Request,
    signal: AbortSignal,
  ): Promise<http.IncomingMessage> {
    const { bucket, region, credentials } = this.#options;
    const { accessKeyId, secretAccessKey, sessionToken } = await credentials();
    const path = `${bucket.pathname.replace(/\/$/, '')}/${key.split('/').map(escaped).join('/')}`;
    const search = Object.keys(query)
      .sort()
      .map((name) => `${name}=${escaped(query[name] ?? '')}`)
      .join('&');
    const time = timeText(Date.now());
    // In the order of their names. The service checks the hash, so that it never keeps a file that was damaged on its way.
    const hash = await this.codec.sha256(body);
    const signed = {
      host: bucket.host,
      'x-amz-content-sha256': hash,
      'x-amz-date': time,
      ...(sessionToken && { 'x-amz-security-token': sessionToken }),
    };
    const names = Object.keys(signed).join(';');
    const canonical = [
      method,
      path,
      search,
      ...Object.entries(signed).map(([name, value]) => `${name}:${value}`),
      '',
      names,
      hash,
    ].join('\n');
    const scope = `${time.slice(0, 8)}/${region}/s3/aws4_request`;
    const signature = new SigningKey(secretAccessKey, scope).sign(time, canonical);
    const authorization = `AWS4-HMAC-SHA256 Credential=${accessKeyId}/${scope}, SignedHeaders=${names}, Signature=${signature}`;
    const headers = {
      ...signed,
      authorization,
      ...(method === 'PUT' && { 'content-length': body.length }),
      ...(part && {
        range: `bytes=${part.offset}-${part.offset + bytesMax - 1}`,
        'if-match': part.version,
      }),
    };
    const options = {
      method,
      path: search ? `${path}?${search}` : path,
      headers,
      agent: this.#agent,
      signal,
    };
    return new Promise((resolve, reject) => {
      this.#transport.request(bucket, options, resolve).on('error', reject).end(body);
    });
  }
}

/** Rejects if the connection ends before the body does. */
async function bodyOf(response: http.IncomingMessage, bytesMax: number): Promise<Uint8Array> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) {
    chunks.push(chunk);
    bytes += chunk.length;
    if (bytes > bytesMax) break;
  }
  return plain(Buffer.concat(chunks, Math.min(bytes, bytesMax)));
}

/** As Signature Version 4 wants it: everything but the unreserved characters of RFC 3986. */
function escaped(text: string): string {
  return encodeURIComponent(text).replace(
    /[!'()*]/g,
    (sign) => `%${sign.charCodeAt(0).toString(16).toUpperCase()}`,
  );
}

const ENTITIES: Readonly<Record<string, string>> = {
  amp: '&',
  lt: '<',
  gt: '>',
  quot: '"',
  apos: "'",
};

/** The contents of the elements of this name that have no children. */
function textsOf(xml: string, name: string): string[] {
  const unescaped = (text = '') =>
    text.replace(/&(?:(\w+)|#(\d{1,6}|x[\da-fA-F]{1,5}));/g, (all, entity = '', number?: string) =>
      number === undefined ? (ENTITIES[entity] ?? all) : String.fromCodePoint(Number(`0${number}`)),
    );
  return Array.from(xml.matchAll(new RegExp(`<${name}>([^<]*)</${name}>`, 'g')), ([, text]) =>
    unescaped(text),
  );
}
