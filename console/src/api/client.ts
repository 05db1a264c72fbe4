import {
  ApiClient,
  ApiRefusal,
  apiHeaders,
  isRead,
  type Send,
  tryParseJson,
  Unreachable,
} from '../../../src/tools/client/portable.ts';
import { chosenKey } from './chosen-key.ts';
import { hasCode, OutcomeUnknown } from './errors.ts';
import { BROWSER } from './host.ts';
import { beginSession, endSession, session } from './session.ts';
import { type Signer, type SignIn, signedHeaders, signerOf } from './sign.ts';

const BASE = '/_flotilla/console';
/** A node answers sooner, if only with an error, even if it is overloaded and has just started. */
const TIMEOUT_MS = 30_000;
const CLOCK_TOLERANCE_MS = 60_000;
const BAD_KEY = ['UnrecognizedClientException', 'ExpiredTokenException'];
const EXPIRED = { __type: 'ExpiredTokenException', message: 'The session has expired.' };
/** Together, the pauses last about a minute. */
const PATIENT = { pauseMsFirst: 100, pauseMsMax: 3_000, attemptsMax: 25 };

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
  /** The same write with the same id takes effect once. By default, each call has a new one. */
  readonly invocationId?: string;
  /** Whether a call of the DynamoDB API is repeated while the cluster is busy or away. */
  readonly isPatient?: boolean;
  /** Whether a POST of the administration API only reads. */
  readonly isRead?: boolean;
}

interface Call extends CallOptions {
  readonly method: string;
  readonly path: string;
  readonly headers: Record<string, string>;
  readonly body: string;
}

type Reply = Awaited<ReturnType<Send>>;

let loaded: Settings | undefined;
/** The node's clock is so far ahead of the browser's. Signatures use the node's. */
let clockOffsetMs = 0;

export async function loadSettings(): Promise<void> {
  const call = { method: 'GET', path: `${BASE}/settings`, headers: {}, body: '' };
  loaded = outputOf<Settings>(call.path, await send(call, undefined));
}

/** The shell loads the settings before it shows any screen. */
export function settings(): Settings {
  if (!loaded) throw new Error('the settings are not loaded');
  return loaded;
}

/** A client of the DynamoDB API and the Streams API. Without a signer, it uses that of the session. */
export function clientFor(options: CallOptions, signer?: Signer): ApiClient {
  const { signal, invocationId, isPatient } = options;
  const post: Send = (target, body, id, attempt) => {
    const headers = apiHeaders(target, id, attempt);
    const call = { ...options, method: 'POST', path: `${BASE}/api`, headers, body };
    return signer ? send(call, signer) : inSession(call);
  };
  const retries = { ...PATIENT, ...(!isPatient && { attemptsMax: 1 }), stopping: signal };
  const newId = () => invocationId ?? BROWSER.newId();
  return new ApiClient({ send: post }, retries, { ...BROWSER, newId });
}

/** Calls an operation of the DynamoDB API or the Streams API. Throws {@link ApiRefusal} or {@link Unreachable}. */
export function dynamodb<T = unknown>(
  operation: string,
  input: object,
  options: CallOptions = {},
): Promise<T> {
  return clientFor(options).call<T>(operation, input);
}

/** Calls a path of the administration API, such as `/_flotilla/status?limit=0`. Throws unless the status is 2xx. */
export async function admin<T = unknown>(
  method: 'GET' | 'POST',
  path: string,
  body?: object,
  options: CallOptions = {},
): Promise<T> {
  const headers = body ? { 'content-type': 'application/json' } : {};
  const call = { ...options, method, path, headers, body: body ? JSON.stringify(body) : '' };
  return outputOf<T>(path, await inSession(call));
}

/** Begins a session if the node knows the key. Throws otherwise. */
export async function signIn(credentials: SignIn): Promise<void> {
  const signer = signerOf(credentials, Date.now() + clockOffsetMs);
  try {
    await clientFor({}, signer).call('DescribeLimits', {});
  } catch (error) {
    // Only a valid key gets as far as its policy.
    if (!hasCode(error, 'AccessDeniedException')) throw error;
  }
  beginSession(signer);
}

async function inSession(call: Call): Promise<Reply> {
  const { signer } = session.value;
  const response = await send(call, signer);
  const isRefused = response.status >= 400 && signer && signer === session.value.signer;
  if (isRefused && hasCode(refusalOf(call.path, response), ...BAD_KEY)) {
    endSession('Your session has expired, or its access key was revoked. Sign in again.');
  }
  return response;
}

async function send(call: Call, signer: Signer | undefined): Promise<Reply> {
  const { method, body, signal, timeoutMs = TIMEOUT_MS } = call;
  const url = new URL(call.path, location.origin);
  const chosen = loaded?.isDev ? chosenKey() : undefined;
  for (const [name, value] of Object.entries(chosen ?? {})) url.searchParams.set(name, value);
  // A plus sign would be ambiguous in the signature.
  url.search = url.search.replaceAll('+', '%20');
  const headers = signer
    ? signedHeaders({ ...call, url }, signer, Date.now() + clockOffsetMs)
    : call.headers;
  if (!headers) return { status: 400, text: JSON.stringify(EXPIRED) };
  const isChange =
    !call.isRead && method !== 'GET' && !isRead(call.headers['x-amz-target'] ?? '', body);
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
    const error = new Unreachable(`There was no response from ${location.host}.`);
    throw isChange ? new OutcomeUnknown(error) : error;
  }
  const offsetMs = Date.parse(response.headers.get('date') ?? '') - Date.now();
  if (!Number.isNaN(offsetMs))
    clockOffsetMs = Math.abs(offsetMs) > CLOCK_TOLERANCE_MS ? offsetMs : 0;
  const reply = { status: response.status, text };
  if (isChange && reply.status >= 500) throw new OutcomeUnknown(refusalOf(call.path, reply));
  return reply;
}

function outputOf<T>(path: string, response: Reply): T {
  const output = tryParseJson(response.text);
  if (response.status < 300 && output instanceof Object) return output as T;
  throw refusalOf(path, response);
}

/** The administration API says `outcome` and `reason` where DynamoDB has a name and a message, which some errors spell `Message`. */
function refusalOf(path: string, { status, text }: Reply): ApiRefusal {
  const body: Record<string, unknown> = Object(tryParseJson(text));
  const { outcome = 'UnknownError', reason = `The response has the status ${status}.` } = body;
  return new ApiRefusal(
    path,
    status,
    { __type: outcome, message: body['Message'] ?? reason, ...body },
    false,
  );
}
