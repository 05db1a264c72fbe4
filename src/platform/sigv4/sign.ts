import { canonicalRequest, HeaderList } from './canonical-request.ts';
import { ALGORITHM, type Credentials, SERVICE, SigningKey, TERMINATOR } from './signing-key.ts';
import { timeText } from './signing-time.ts';

interface Unsigned {
  readonly method: string;
  readonly url: URL;
  /** The names are in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array;
}

/** Returns all headers of a request that is signed at `now`, in milliseconds since the epoch. Every cluster accepts any region. */
export function signedHeaders(
  { method, url, headers: given, body }: Unsigned,
  { accessKeyId, secretAccessKey, sessionToken }: Credentials,
  now: number,
  region = 'local',
): Record<string, string> {
  const time = timeText(now);
  const headers: Record<string, string> = { ...given, host: url.host, 'x-amz-date': time };
  if (sessionToken) headers['x-amz-security-token'] = sessionToken;
  const names = Object.keys(headers).sort();
  const list = names.join(';');
  const request = {
    method,
    path: url.pathname,
    query: url.search.slice(1),
    sentBody: body,
    headerValues: (name: string) => headers[name],
  };
  const scope = `${time.slice(0, 8)}/${region}/${SERVICE}/${TERMINATOR}`;
  const signature = new SigningKey(secretAccessKey, scope).sign(
    time,
    canonicalRequest(request, new HeaderList(names)),
  );
  const authorization = `${ALGORITHM} Credential=${accessKeyId}/${scope}, SignedHeaders=${list}, Signature=${signature}`;
  return { ...headers, authorization };
}
