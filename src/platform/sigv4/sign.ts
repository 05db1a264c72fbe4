import { canonicalRequest, HeaderList } from './canonical-request.ts';
import { formatSigningTime } from './signing-time.ts';

export const ALGORITHM = 'AWS4-HMAC-SHA256';
export const SERVICE = 'dynamodb';
export const TERMINATOR = 'aws4_request';

/** The members have the names that the AWS SDK for JavaScript gives them. */
export interface Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string | undefined;
}

/** SHA-256 and its HMAC, as the platform has them. Texts are hashed in UTF-8. */
export interface Hashes {
  sha256(message: string | Uint8Array): Uint8Array;
  hmac(key: string | Uint8Array, message: string): Uint8Array;
  hex(bytes: Uint8Array): string;
}

export interface Unsigned {
  readonly method: string;
  readonly url: Pick<URL, 'host' | 'pathname' | 'search'>;
  /** The names are in lower case. If `x-amz-content-sha256` is among them, the body is not hashed again. */
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array | string;
}

/** Signs for one service in one region on one day, without the secret. */
export interface DayKey extends Omit<Credentials, 'secretAccessKey'> {
  /** See {@link credentialScope}. */
  readonly scope: string;
  /** See {@link derivedKey}. */
  readonly key: Uint8Array;
}

/** Returns a text such as `20150830/us-east-1/dynamodb/aws4_request` for a time in milliseconds since the epoch. */
export function credentialScope(now: number, region: string, service = SERVICE): string {
  return `${formatSigningTime(now).slice(0, 8)}/${region}/${service}/${TERMINATOR}`;
}

/** The secret cannot be computed from this key. */
export function derivedKey(hashes: Hashes, secret: string, scope: string): Uint8Array {
  const [day = '', ...parts] = scope.split('/');
  return parts.reduce((key, part) => hashes.hmac(key, part), hashes.hmac(`AWS4${secret}`, day));
}

/** Returns all headers of a request that is signed at `now`, which must be on the day of the key. */
export function sign(
  hashes: Hashes,
  { method, url, headers: given, body }: Unsigned,
  { accessKeyId, sessionToken, scope, key }: DayKey,
  now: number,
): Record<string, string> {
  const hashOf = (message: string | Uint8Array) => hashes.hex(hashes.sha256(message));
  const time = formatSigningTime(now);
  const headers: Record<string, string> = { ...given, host: url.host, 'x-amz-date': time };
  if (sessionToken) headers['x-amz-security-token'] = sessionToken;
  const names = Object.keys(headers).sort();
  const canonical = canonicalRequest(
    { method, path: url.pathname, query: url.search.slice(1), headerValues: (n) => headers[n] },
    new HeaderList(names),
    headers['x-amz-content-sha256'] ?? hashOf(body),
    scope.split('/').at(-2),
  );
  const text = [ALGORITHM, time, scope, hashOf(canonical)].join('\n');
  const signature = hashes.hex(hashes.hmac(key, text));
  const authorization = `${ALGORITHM} Credential=${accessKeyId}/${scope}, SignedHeaders=${names.join(';')}, Signature=${signature}`;
  return { ...headers, authorization };
}
