import { REGION } from '../../api/policy/index.ts';
import {
  ALGORITHM,
  HeaderList,
  type SignedRequest,
  signingTimeOfDate,
  TERMINATOR,
} from '../../platform/sigv4/index.ts';
import { AuthFailure, incomplete, invalid, UNSIGNED } from './auth-failure.ts';
import { SKEW_MS } from './time-refusal.ts';

/** The signer that a request names. It is the same in all requests of a client on one day. */
export interface Claim {
  readonly keyId: string;
  readonly token: string | undefined;
  /** The scope, and the date with which it begins. */
  readonly scope: string;
  readonly day: string;
  readonly headers: HeaderList;
  /** The headers that the request must not have, since they decide what it does and are not signed (A2). */
  readonly forbidden: readonly string[];
  readonly isDateSigned: boolean;
  /** How long a signature is valid, in milliseconds. */
  readonly lifeMs: number;
}

export interface Signed {
  readonly claim: Claim;
  readonly time: string;
  readonly signature: string;
}

/** The credential scope that a signature must have. Without a `region`, any is accepted. */
export interface Scope {
  readonly region: string | undefined;
  readonly service: string;
}

/** The parameters of a signature, by their names without `X-Amz-`. */
type Parameters = (name: string) => string | undefined;

const DECISIVE = ['host', 'x-amz-date', 'x-amz-target', 'x-amz-security-token'];
const REQUIRED = ['Credential', 'SignedHeaders', 'Signature', 'Date'];
const EXPIRES_SECONDS_MAX = 7 * 24 * 3_600;
const SIGNED_HEADERS_MAX = 64;

/** Reads the signature from the headers or the query. */
export function readSigned(request: SignedRequest, scope: Scope): Signed | AuthFailure {
  const header = request.headerValues('authorization');
  const query = new URLSearchParams(request.query);
  if (!query.has('X-Amz-Algorithm') && !query.has('X-Amz-Signature')) {
    return header === undefined ? UNSIGNED : signedBy(inHeaders(header, request), SKEW_MS, scope);
  }
  if (header !== undefined) {
    return invalid(
      "Found both 'X-Amz-Algorithm' as a query-string param and 'Authorization' as HTTP header.",
    );
  }
  const seconds = Number(query.get('X-Amz-Expires') ?? SKEW_MS / 1_000);
  if (!Number.isInteger(seconds) || seconds < 1 || seconds > EXPIRES_SECONDS_MAX) {
    return incomplete(`X-Amz-Expires must be from 1 to ${EXPIRES_SECONDS_MAX} seconds.`);
  }
  return signedBy((name) => query.get(`X-Amz-${name}`) ?? undefined, seconds * 1_000, scope);
}

function inHeaders(authorization: string, request: SignedRequest): Parameters {
  const [algorithm, ...pairs] = authorization.split(/[ ,]+/);
  const get: Parameters = (name) => {
    if (name === 'Algorithm') return algorithm;
    if (name === 'Date')
      return signedTimeIn(request, signsDate(get('SignedHeaders')?.split(';') ?? []));
    if (name === 'Security-Token') return request.headerValues('x-amz-security-token');
    const [only, second] = pairs.filter((pair) => pair.startsWith(`${name}=`));
    return second === undefined ? only?.slice(name.length + 1) : undefined;
  };
  return get;
}

function signsDate(signedHeaders: readonly string[]): boolean {
  return signedHeaders.includes('date');
}

/** The time of a signature in the headers. `Date` counts only if it is signed and there is no `X-Amz-Date` (A2). */
export function signedTimeIn(request: SignedRequest, isDateSigned: boolean): string | undefined {
  const time = request.headerValues('x-amz-date');
  if (time !== undefined || !isDateSigned) return time;
  const date = request.headerValues('date');
  return date && signingTimeOfDate(date);
}

function signedBy(get: Parameters, lifeMs: number, scope: Scope): Signed | AuthFailure {
  if (get('Algorithm') !== ALGORITHM) return incomplete(`The algorithm must be ${ALGORITHM}.`);
  const [credential, list, signature, time] = REQUIRED.map(get);
  if (!credential || !list || !signature || !time) {
    const missing = REQUIRED.filter((name) => !get(name));
    return incomplete(
      missing.map((name) => `Authorization requires one '${name}' parameter.`).join(' '),
    );
  }
  const scoped = readCredential(credential, scope);
  if (scoped instanceof AuthFailure) return scoped;
  const names = list.split(';');
  // Without these bounds, a short list could make a long text to hash.
  if (names.length > SIGNED_HEADERS_MAX || new Set(names).size < names.length) {
    return incomplete(`SignedHeaders must be at most ${SIGNED_HEADERS_MAX} different names.`);
  }
  const forbidden = DECISIVE.filter((name) => !names.includes(name));
  // Some clients send an empty token if they have none.
  const token = get('Security-Token') || undefined;
  return {
    claim: {
      ...scoped,
      token,
      headers: new HeaderList(names),
      forbidden,
      isDateSigned: signsDate(names),
      lifeMs,
    },
    time,
    signature,
  };
}

function readCredential(
  text: string,
  wanted: Scope,
): Pick<Claim, 'keyId' | 'scope' | 'day'> | AuthFailure {
  const [keyId = '', ...scope] = text.split('/');
  const [day = '', region, service, terminator] = scope;
  if (scope.length !== 4 || !/^\d{8}$/.test(day)) {
    return incomplete('Credential must have the form keyid/date/region/service/term.');
  }
  if (!region || (wanted.region !== undefined && region !== wanted.region && region !== REGION)) {
    return invalid('Credential should be scoped to a valid region.');
  }
  if (service !== wanted.service)
    return invalid(`Credential should be scoped to correct service: '${wanted.service}'.`);
  if (terminator !== TERMINATOR) {
    return invalid(`Credential should be scoped with a valid terminator: '${TERMINATOR}'.`);
  }
  return { keyId, scope: scope.join('/'), day };
}
