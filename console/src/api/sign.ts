// AWS Signature Version 4. The hashes are those of a library, since a page from plain HTTP has no `crypto.subtle`.
import { hmac } from '@noble/hashes/hmac';
import { sha256 } from '@noble/hashes/sha2';
import { bytesToHex, hexToBytes } from '@noble/hashes/utils';

const DAY_MS = 86_400_000;

export interface Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  /** Empty unless the credentials are temporary. */
  readonly sessionToken: string;
  readonly region: string;
}

/** Signs in place of the secret, on two days only. The secret cannot be computed from it. */
export interface Signer extends Omit<Credentials, 'secretAccessKey'> {
  /** The signing key in hex for each day, as in `20260131`. */
  readonly keys: Readonly<Record<string, string>>;
}

export interface Unsigned {
  readonly method: string;
  readonly url: URL;
  /** The names are in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
}

/** Returns a signer for the present day in UTC and the next one. */
export function signerOf({ secretAccessKey, ...rest }: Credentials, nowMs: number): Signer {
  const keys = [nowMs, nowMs + DAY_MS].map((ms) => {
    const day = timeText(ms).slice(0, 8);
    let key: Uint8Array | string = `AWS4${secretAccessKey}`;
    for (const part of [day, rest.region, 'dynamodb']) key = hmac(sha256, key, part);
    return [day, bytesToHex(hmac(sha256, key, 'aws4_request'))] as const;
  });
  return { ...rest, keys: Object.fromEntries(keys) };
}

/** Returns the headers to send, or undefined if the signer has expired. */
export function signedHeaders(
  { method, url, headers, body }: Unsigned,
  signer: Signer,
  nowMs: number,
): Record<string, string> | undefined {
  const time = timeText(nowMs);
  const day = time.slice(0, 8);
  const key = signer.keys[day];
  if (key === undefined) return undefined;
  const token = signer.sessionToken === '' ? {} : { 'x-amz-security-token': signer.sessionToken };
  const sent = { ...headers, ...token, 'x-amz-date': time };
  const signed = Object.entries({ ...sent, host: url.host }).sort(byName);
  const names = signed.map(([name]) => name).join(';');
  const query = [...url.searchParams].map(([name, value]) => [encode(name), encode(value)]);
  const canonical = [
    method,
    url.pathname.split('/').map(encode).join('/'),
    query
      .sort(byName)
      .map((pair) => pair.join('='))
      .join('&'),
    signed.map(([name, value]) => `${name}:${value}\n`).join(''),
    names,
    bytesToHex(sha256(body)),
  ].join('\n');
  const scope = `${day}/${signer.region}/dynamodb/aws4_request`;
  const text = ['AWS4-HMAC-SHA256', time, scope, bytesToHex(sha256(canonical))].join('\n');
  const signature = bytesToHex(hmac(sha256, hexToBytes(key), text));
  const authorization = `AWS4-HMAC-SHA256 Credential=${signer.accessKeyId}/${scope}, SignedHeaders=${names}, Signature=${signature}`;
  return { ...sent, authorization };
}

function timeText(ms: number): string {
  return new Date(ms).toISOString().replace(/[-:]|\.\d+/g, '');
}

/** Percent-encoding by RFC 3986. */
function encode(text: string): string {
  return encodeURIComponent(text).replace(
    /[!'()*]/g,
    (character) => `%${character.charCodeAt(0).toString(16).toUpperCase()}`,
  );
}

function byName(a: readonly string[], b: readonly string[]): number {
  return a.join('\0') < b.join('\0') ? -1 : 1;
}
