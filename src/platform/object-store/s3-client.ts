import crypto from 'node:crypto';
import type { Agent } from 'node:http';
import { backoffMs } from '../../base/budgets/index.ts';
import type { BucketTerms } from '../../base/ports/index.ts';
import { awsHost, type CredentialProvider, domainOf, renewed } from '../aws/index.ts';
import { agentFor, exchange, proxiedAgentFor, type Response } from '../exchange/index.ts';
import { type Credentials, signedHeaders, uriEncoded } from '../sigv4/index.ts';
import { RealDate, setTimeout } from '../timers/index.ts';
import { digestOf, plain } from './codec.ts';
import { isErrorDocument, S3Fault } from './s3-answers.ts';

export interface BucketOptions {
  readonly bucket: string;
  /** Undefined: Amazon S3. */
  readonly endpoint: URL | undefined;
  /** Whether the bucket is in the host name, and not in the path. */
  readonly isVirtual: boolean;
  readonly usesProxy: boolean;
  /** It holds until the service names another one. */
  readonly region: string;
  readonly credentials: Credentials | CredentialProvider;
}

export interface S3Request {
  readonly method: 'GET' | 'PUT' | 'DELETE';
  readonly key: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
  /** Set if the response is an object. */
  readonly bytesMax?: number;
  /** Asks for `bytesMax` bytes of the object with this ETag. */
  readonly part?: { readonly offset: number; readonly version: string };
  readonly terms?: BucketTerms | undefined;
}

/** The things that a request was sent with, and that a response may correct. */
interface Attempt {
  readonly region: string;
  readonly credentials: Credentials;
  readonly clockOffsetMs: number;
}

/** The most that is read of a page of a listing or of an error. */
const ANSWER_BYTES_MAX = 8 * 1024 * 1024;
const POOLING = { maxSockets: 16, timeout: 5_000 };
const ATTEMPTS_MAX = 5;
/** The errors that credentials get when they have expired or been replaced. `InvalidTokenId` is MinIO's. */
const OUTDATED = [
  'ExpiredToken',
  'InvalidAccessKeyId',
  'InvalidToken',
  'InvalidTokenId',
  'SignatureDoesNotMatch',
  'TokenRefreshRequired',
];
const SLOW_DOWN_MS = [100, 2_000] as const;
/** A smaller change of the time cannot be the remedy: S3 tolerates 15 minutes. */
const SKEW_MS_MIN = 60_000;

function bucketUrl(options: BucketOptions, region: string): URL {
  const { bucket, endpoint, isVirtual } = options;
  const { protocol, host, pathname } = endpoint ?? new URL(`https://${awsHost('s3', region)}`);
  const path = pathname.replace(/\/$/, '');
  return new URL(
    `${protocol}//${isVirtual ? `${bucket}.${host}${path}` : `${host}${path}/${bucket}`}`,
  );
}

/** Sends the requests to one bucket, and retries those whose error response shows how to succeed. */
export class S3Client {
  readonly #options: BucketOptions;
  readonly #agents = new Map<string, Agent | Promise<Agent>>();
  #region: string;
  #clockOffsetMs = 0;

  constructor(options: BucketOptions) {
    this.#options = options;
    this.#region = options.region;
  }

  /** Resolves with undefined if there is no such key. A bucket that does not exist is an error. */
  async call(request: S3Request, signal: AbortSignal): Promise<Uint8Array | undefined> {
    const source = this.#options.credentials;
    const checksums = await checksumsOf(request);
    for (let count = 1; ; count++) {
      const credentials = typeof source === 'function' ? await source() : source;
      const attempt = { credentials, region: this.#region, clockOffsetMs: this.#clockOffsetMs };
      const response = await this.#send(request, checksums, attempt, signal);
      const { status, body } = response;
      const isObject = request.bytesMax !== undefined;
      if (isDone(request, status) && (isObject || !isErrorDocument(body))) return plain(body);
      const fault = new S3Fault(response);
      if (fault.code === 'NoSuchKey' && request.method !== 'PUT') return undefined;
      if (count === ATTEMPTS_MAX || !(await this.#correctFault(fault, attempt, count)))
        throw fault.error();
    }
  }

  async #correctFault({ code = '', region, time }: S3Fault, sent: Attempt, count: number) {
    const { endpoint, credentials } = this.#options;
    // The `Location` of a redirect is never used: the host follows from the region, and stays in its partition (P1).
    if (region && region !== sent.region) {
      if (!endpoint && domainOf(region) !== domainOf(sent.region)) return false;
      this.#region = region;
      return true;
    }
    if (code === 'RequestTimeTooSkewed' && !Number.isNaN(time)) {
      this.#clockOffsetMs = time - RealDate.now();
      return Math.abs(this.#clockOffsetMs - sent.clockOffsetMs) >= SKEW_MS_MIN;
    }
    if (OUTDATED.includes(code)) return renewed(credentials, sent.credentials);
    if (code !== 'SlowDown') return false;
    // Jitter keeps calls that were throttled together from retrying together.
    const ms = backoffMs(count - 1, ...SLOW_DOWN_MS) * (0.75 + Math.random() / 2);
    await new Promise((resolve) => setTimeout(resolve, ms));
    return true;
  }

  async #send(
    request: S3Request,
    checksums: Readonly<Record<string, string>>,
    { region, credentials, clockOffsetMs }: Attempt,
    signal: AbortSignal,
  ): Promise<Response> {
    const { method, key, query = {}, body = new Uint8Array(0), bytesMax = 0, part } = request;
    const url = bucketUrl(this.#options, region);
    // A `URL` would resolve the segments `.` and `..`, which are ordinary parts of a key.
    const pathname = `${url.pathname.replace(/\/$/, '')}/${key.split('/').map(uriEncoded).join('/')}`;
    const pairs = Object.keys(query)
      .sort()
      .map((name) => `${name}=${uriEncoded(query[name] ?? '')}`);
    const search = pairs.length > 0 ? `?${pairs.join('&')}` : '';
    const agent = await this.#agentFor(url);
    const unsigned = {
      method,
      url: { host: url.host, pathname, search },
      headers: { ...checksums, ...headersOfTerms(request) },
      body,
    };
    const headers = {
      ...signedHeaders(unsigned, credentials, RealDate.now() + clockOffsetMs, region, 's3'),
      ...(method === 'PUT' && { 'content-length': body.length }),
      ...(part && {
        range: `bytes=${part.offset}-${part.offset + bytesMax - 1}`,
        'if-match': part.version,
      }),
    };
    return exchange({
      method,
      url,
      path: pathname + search,
      headers,
      body,
      agent,
      signal,
      bytesMax: ({ status }) => (isDone(request, status) && bytesMax) || ANSWER_BYTES_MAX,
    });
  }

  #agentFor(url: URL): Agent | Promise<Agent> {
    return this.#agents.getOrInsertComputed(url.host, () =>
      (this.#options.usesProxy ? proxiedAgentFor : agentFor)(url, POOLING),
    );
  }
}

/**
 * The service checks them, so that it never keeps a file that was damaged in transit. Object Lock demands one besides that of the signature.
 * Every service knows MD5, while some refuse the newer headers. In FIPS mode, Node.js has no MD5.
 */
async function checksumsOf({ body }: S3Request): Promise<Record<string, string>> {
  const sha256 = await digestOf('sha256', body ?? new Uint8Array(0));
  const signed = { 'x-amz-content-sha256': sha256.toString('hex') };
  if (!body) return signed;
  if (crypto.getFips()) return { ...signed, 'x-amz-checksum-sha256': sha256.toString('base64') };
  return { ...signed, 'content-md5': (await digestOf('md5', body)).toString('base64') };
}

/** S3 refuses the headers of encryption on anything but a write. */
function headersOfTerms({ method, terms = {} }: S3Request): Record<string, string> {
  const { owner } = terms;
  const { encryption, kmsKey } = method === 'PUT' ? terms : {};
  return {
    ...(owner && { 'x-amz-expected-bucket-owner': owner }),
    ...(encryption && {
      'x-amz-server-side-encryption': encryption === 'KMS' ? 'aws:kms' : encryption,
    }),
    ...(kmsKey && { 'x-amz-server-side-encryption-aws-kms-key-id': kmsKey }),
  };
}

/** A service that ignores the range answers 200, with the beginning of the object. */
function isDone({ part }: S3Request, status: number): boolean {
  return part?.offset ? status === 206 : [200, 204, 206].includes(status);
}
