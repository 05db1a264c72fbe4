import type { Agent } from 'node:http';
import type { BackupStore, BucketObject, StoreFailure } from '../../base/ports/index.ts';
import { StoreError } from '../../base/ports/index.ts';
import { agentFor, exchange, type Response } from '../exchange/index.ts';
import { type Credentials, signedHeaders, uriEncoded } from '../sigv4/index.ts';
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
  readonly #agent: Agent;

  constructor(options: S3Options) {
    this.location = options.location;
    this.#options = options;
    this.#agent = agentFor(options.bucket, { maxSockets: CONNECTIONS_MAX, timeout: 5_000 });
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
        const { status, body } = await this.#send(request, signal);
        if (isDone(request, status)) return plain(body);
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

  async #send(request: S3Request, signal: AbortSignal): Promise<Response> {
    const { method, key, query = {}, body = new Uint8Array(0), bytesMax = 0, part } = request;
    const { bucket, region, credentials } = this.#options;
    const url = new URL(bucket.origin);
    url.pathname = `${bucket.pathname.replace(/\/$/, '')}/${key.split('/').map(uriEncoded).join('/')}`;
    url.search = Object.keys(query)
      .sort()
      .map((name) => `${name}=${uriEncoded(query[name] ?? '')}`)
      .join('&');
    // The service checks the hash, so that it never keeps a file that was damaged on its way.
    const hashed = { 'x-amz-content-sha256': await this.codec.sha256(body) };
    const unsigned = { method, url, headers: hashed, body };
    const headers = {
      ...signedHeaders(unsigned, await credentials(), Date.now(), region, 's3'),
      ...(method === 'PUT' && { 'content-length': body.length }),
      ...(part && {
        range: `bytes=${part.offset}-${part.offset + bytesMax - 1}`,
        'if-match': part.version,
      }),
    };
    return exchange({
      ...unsigned,
      headers,
      agent: this.#agent,
      signal,
      bytesMax: ({ status }) => (isDone(request, status) && bytesMax) || ANSWER_BYTES_MAX,
    });
  }
}

/** A service that ignores the range answers 200, with the beginning of the object. */
function isDone({ part }: S3Request, status: number): boolean {
  return part?.offset ? status === 206 : [200, 204, 206].includes(status);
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
