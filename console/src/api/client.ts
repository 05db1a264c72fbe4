import { bytesToHex } from '@noble/hashes/utils';
import { ApiError, hasCode } from './errors.ts';
import { beginSession, endSession, session } from './session.ts';
import { type Credentials, type Signer, signedHeaders, signerOf } from './sign.ts';

const BASE = '/_flotilla/console';
/** A node answers within 8 s, if only with an error. */
const TIMEOUT_MS = 30_000;
const CLOCK_TOLERANCE_MS = 60_000;
const BAD_KEY = ['UnrecognizedClientException', 'ExpiredTokenException'];

export interface Settings {
  readonly node: string;
  readonly version: string;
  readonly requiresKeys: boolean;
  readonly isDev: boolean;
  /** The URL that programs should use. */
  readonly endpoint: string;
}

export interface CallOptions {
  readonly signal?: AbortSignal | undefined;
  readonly timeoutMs?: number;
  /** The same write with the same id takes effect once. The default is a {@link newInvocationId}. */
  readonly invocationId?: string;
}

interface Call extends CallOptions {
  readonly method: string;
  readonly path: string;
  readonly headers: Record<string, string>;
  readonly body: string;
}

let loaded: Settings | undefined;
/** The node's clock is so far ahead of the browser's. Signatures use the node's. */
let clockOffsetMs = 0;

export async function loadSettings(): Promise<void> {
  const call = { method: 'GET', path: `${BASE}/settings`, headers: {}, body: '' };
  loaded = await send<Settings>(call, undefined);
}

/** The shell loads the settings before it shows any screen. */
export function settings(): Settings {
  if (!loaded) throw new Error('the settings are not loaded');
  return loaded;
}

export function newInvocationId(): string {
  return bytesToHex(crypto.getRandomValues(new Uint8Array(16)));
}

/** Calls an operation of the DynamoDB API. Throws an {@link ApiError}. */
export function dynamodb<T = unknown>(
  operation: string,
  input: object,
  options: CallOptions = {},
): Promise<T> {
  return inSession(apiCall(`DynamoDB_20120810.${operation}`, input, options));
}

/** Calls an operation of the Streams API. Throws an {@link ApiError}. */
export function streams<T = unknown>(
  operation: string,
  input: object,
  options: CallOptions = {},
): Promise<T> {
  return inSession(apiCall(`DynamoDBStreams_20120810.${operation}`, input, options));
}

/** Calls a path of the administration API, such as `/_flotilla/status?limit=0`. Throws an {@link ApiError} unless the status is 2xx. */
export function admin<T = unknown>(
  method: 'GET' | 'POST',
  path: string,
  body?: object,
  options: CallOptions = {},
): Promise<T> {
  const headers = body ? { 'content-type': 'application/json' } : {};
  return inSession({ ...options, method, path, headers, body: body ? JSON.stringify(body) : '' });
}

/** Begins a session if the node knows the key. Throws an {@link ApiError} otherwise. */
export async function signIn(credentials: Credentials): Promise<void> {
  const signer = signerOf(credentials, Date.now() + clockOffsetMs);
  try {
    await send(apiCall('DynamoDB_20120810.DescribeLimits', {}, {}), signer);
  } catch (error) {
    // Only a valid key gets as far as its policy.
    if (!hasCode(error, 'AccessDeniedException')) throw error;
  }
  beginSession(signer);
}

function apiCall(target: string, input: object, options: CallOptions): Call {
  const headers = {
    'content-type': 'application/x-amz-json-1.0',
    'x-amz-target': target,
    // A browser sends a POST again by itself if a connection breaks, so no attempt may be marked as the first one.
    'amz-sdk-invocation-id': options.invocationId ?? newInvocationId(),
  };
  return { ...options, method: 'POST', path: `${BASE}/api`, headers, body: JSON.stringify(input) };
}

async function inSession<T>(call: Call): Promise<T> {
  const { signer } = session.value;
  try {
    return await send<T>(call, signer);
  } catch (error) {
    if (signer && signer === session.value.signer && hasCode(error, ...BAD_KEY)) {
      endSession('Your session has expired, or its access key was revoked. Sign in again.');
    }
    throw error;
  }
}

async function send<T>(call: Call, signer: Signer | undefined): Promise<T> {
  const { method, body, signal, timeoutMs = TIMEOUT_MS } = call;
  const url = new URL(call.path, location.origin);
  // A plus sign would be ambiguous in the signature.
  url.search = url.search.replaceAll('+', '%20');
  const headers = signer
    ? signedHeaders({ ...call, url }, signer, Date.now() + clockOffsetMs)
    : call.headers;
  if (!headers) throw new ApiError('ExpiredTokenException', 'The session has expired.');
  let response: Response;
  let text: string;
  try {
    response = await fetch(url, {
      method,
      headers,
      body: method === 'GET' ? null : body,
      cache: 'no-store',
      signal: AbortSignal.any([AbortSignal.timeout(timeoutMs), ...(signal ? [signal] : [])]),
    });
    text = await response.text();
  } catch {
    signal?.throwIfAborted();
    throw new ApiError('Unreachable', `There was no response from ${location.host}.`);
  }
  const offsetMs = Date.parse(response.headers.get('date') ?? '') - Date.now();
  if (!Number.isNaN(offsetMs))
    clockOffsetMs = Math.abs(offsetMs) > CLOCK_TOLERANCE_MS ? offsetMs : 0;
  const parsed = objectIn(text);
  if (response.ok && parsed) return parsed as T;
  const { __type, outcome, message, Message, reason } = parsed ?? {};
  const code = String(__type ?? outcome ?? 'UnknownError').replace(/^.*#/, '');
  const said = message ?? Message ?? reason ?? `The response has the status ${response.status}.`;
  throw new ApiError(code, String(said), response.status, parsed);
}

function objectIn(text: string): Record<string, unknown> | undefined {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === 'object' && value ? (value as Record<string, unknown>) : undefined;
  } catch {
    return undefined;
  }
}
