// The parts of the AWS SDK for JavaScript v3 that the middleware uses. They are described here, since the SDK is the application's.
import { ROUTE_HEADER } from '../../base/hints/index.ts';
import {
  type Addressee,
  attemptHeader,
  MISDIRECTED,
  NODES_PATH,
  type RoutePlan,
  type Timers,
} from '../client/index.ts';
import { abortError } from './classify.ts';
import { ConnectionRamp } from './connection-ramp.ts';

/**
 * The SDK has one abort signal for a whole call. The signal of an attempt travels under this key of the headers, which signing copies and
 * ignores.
 */
const ATTEMPT = Symbol('attempt');
/** A request with this key is not sent, and only reports the signal of its call. */
const ON_SIGNAL = Symbol('onSignal');

export class AttemptAbort extends AbortController {
  /** Whether the attempt still waits for a connection, so that aborting it costs nothing. */
  isQueued = false;
}

/** An attempt, as the race hands it to the SDK. */
export interface Outgoing {
  readonly url: URL;
  readonly number: number;
  readonly abort: AttemptAbort;
  /** The cluster's time from which nodes must refuse it (FO1). */
  readonly expires: number | undefined;
  /** Any other node must refuse it (FO2). */
  readonly addressee: Addressee;
  /** Throws if it has become too late to send it. */
  readonly checkAge: () => void;
}

/** See `NodeClocks`. */
interface Clocks {
  dateFor(endpoint: URL): Date;
  correct(endpoint: URL, signedAt: Date, status: number, dateHeader?: string): boolean;
}

interface AttemptControl {
  readonly attempt: Outgoing;
  readonly clocks: Clocks;
  readonly plan: RoutePlan;
  signedAt: Date | undefined;
  /** Whether its response has shown that it was signed with a wrong time. */
  wasSkewed: boolean;
  /** These are called when the attempt has ended, including the body of its response. */
  readonly cleanups: (() => void)[];
}

export interface SdkRequest {
  readonly method: string;
  readonly protocol: string;
  readonly hostname: string;
  readonly port?: number | undefined;
  readonly path: string;
  readonly query: object;
  readonly headers: {
    [name: string]: string;
    [ATTEMPT]?: AttemptControl;
    [ON_SIGNAL]?: (signal: AbortSignal | undefined) => void;
  };
}

interface RequestHandler {
  destroy?(): void;
  httpHandlerConfigs?(): Partial<Record<'httpAgent' | 'httpsAgent', { readonly options?: object }>>;
  handle(
    request: SdkRequest,
    options?: { readonly abortSignal?: AbortSignal },
  ): Promise<{
    response: { statusCode: number; headers?: Readonly<Record<string, string>>; body: unknown };
  }>;
}

interface Signer {
  sign(request: SdkRequest, options: { signingDate: Date }): Promise<SdkRequest>;
}

export interface SdkConfig {
  requestHandler: RequestHandler;
  readonly systemClockOffset?: number;
  disableClockSkewCorrection?(): Promise<boolean>;
  signer: (authScheme?: unknown) => Promise<Signer>;
  streamCollector(body: unknown): Promise<Uint8Array>;
}

/** `input` has the parameters of the call, after the document client has converted them. */
export type Next = (args: {
  readonly request: SdkRequest;
  readonly input?: unknown;
}) => Promise<unknown>;

export interface SdkClient {
  readonly config: SdkConfig;
  readonly middlewareStack: {
    addRelativeTo(middleware: (next: Next) => Next, options: object): void;
  };
}

export function endpointOf({ protocol, hostname, port, path }: SdkRequest): string {
  return `${protocol}//${hostname}${port ? `:${port}` : ''}${path}`;
}

export function targetOf({ headers }: SdkRequest): string {
  return headers['x-amz-target'] ?? headers['X-Amz-Target'] ?? '';
}

export function locationOf({ protocol, hostname, port, pathname }: URL) {
  return { protocol, hostname, port: port === '' ? undefined : Number(port), path: pathname };
}

/** Passes on a copy of the request with the same body and invocation id, for another node and with its own attempt number. */
export async function sendAttempt(
  next: Next,
  args: Parameters<Next>[0],
  attempt: Outgoing,
  clocks: Clocks,
  plan: RoutePlan,
): Promise<unknown> {
  const { url, number, expires, addressee } = attempt;
  const control: AttemptControl = {
    attempt,
    clocks,
    plan,
    signedAt: undefined,
    wasSkewed: false,
    cleanups: [],
  };
  const headers = {
    ...args.request.headers,
    host: url.host,
    'amz-sdk-request': attemptHeader(number, expires, addressee),
    [ATTEMPT]: control,
  };
  const request = withChanges(args.request, { ...locationOf(url), headers });
  try {
    return await next({ ...args, request });
  } catch (error) {
    const metadata = Object(Object(error).$metadata);
    // The SDK retries an error with this mark, but sets it only by its own offset.
    if (control.wasSkewed) metadata.clockSkewCorrected = true;
    // The node that was meant is not at this address. No version of the SDK retries the status, but all retry this code.
    if (metadata.httpStatusCode === MISDIRECTED) Object(error).code = 'ECONNREFUSED';
    throw error;
  } finally {
    for (const cleanup of control.cleanups) cleanup();
  }
}

/**
 * The SDK shows the abort signal of a call only to the request handler, so a request is passed on that ends there. It has nothing of the
 * call's operation, and would be harmless if a middleware of the application dropped its mark.
 */
export function abortSignalOf(
  next: Next,
  args: Parameters<Next>[0],
): Promise<AbortSignal | undefined> {
  return new Promise((resolve) => {
    const headers = { host: args.request.headers['host'] ?? '', [ON_SIGNAL]: resolve };
    const request = withChanges(args.request, {
      method: 'GET',
      path: NODES_PATH,
      headers,
      body: undefined,
    });
    const end = () => resolve(undefined);
    next({ ...args, request }).then(end, end);
  });
}

function withChanges(request: SdkRequest, changes: object): SdkRequest {
  return Object.assign(Object.create(Object.getPrototypeOf(request)), request, changes);
}

/** Signs each attempt with the time of its node. */
export function withAttemptDates(signerFor: SdkConfig['signer']): SdkConfig['signer'] {
  return async (authScheme) => {
    const signer = await signerFor(authScheme);
    const sign: Signer['sign'] = (request, options) => {
      // A signer also signs strings and events.
      const control: AttemptControl | undefined = Object(request).headers?.[ATTEMPT];
      if (!control) return signer.sign(request, options);
      control.signedAt = control.clocks.dateFor(control.attempt.url);
      return signer.sign(request, { ...options, signingDate: control.signedAt });
    };
    return overridden(signer, { sign });
  };
}

/** Lets single attempts be aborted, and ramps up TLS connections. `onDestroy` is called when the client is destroyed. */
export function withAttemptControl(
  handler: RequestHandler,
  timers: Timers,
  onDestroy: () => void,
): RequestHandler {
  /** Keyed by the URLs of the pool's members, so that an entry ends with its member. */
  const ramps = new WeakMap<URL, ConnectionRamp>();
  const queued = new Set<AttemptAbort>();
  const destroy = () => {
    for (const attempt of queued) attempt.abort();
    onDestroy();
    handler.destroy?.();
  };
  const rampFor = (endpoint: URL) => {
    const ramp = ramps.get(endpoint) ?? new ConnectionRamp(timers);
    ramps.set(endpoint, ramp);
    return ramp;
  };
  const send = async (control: AttemptControl, ...args: Parameters<RequestHandler['handle']>) => {
    const { attempt, clocks, plan, signedAt } = control;
    // Credentials and a connection may have taken any time, and so may a suspension.
    attempt.checkAge();
    // The header is not signed, which saves both sides time, and lets a proxy remove it.
    if (plan.header !== undefined) args[0].headers[ROUTE_HEADER] = plan.header;
    const result = await handler.handle(...args);
    const { statusCode, headers } = result.response;
    const hint = headers?.[ROUTE_HEADER];
    if (hint !== undefined) plan.learn?.(hint);
    if (signedAt)
      control.wasSkewed = clocks.correct(attempt.url, signedAt, statusCode, headers?.['date']);
    return result;
  };
  const handle: RequestHandler['handle'] = async (request, options) => {
    const { [ATTEMPT]: control, [ON_SIGNAL]: onSignal } = request.headers;
    const outer = options?.abortSignal;
    // The signals of the SDK's deprecated AbortController take no listeners.
    const isDeprecated = outer && !('addEventListener' in outer);
    if (onSignal) {
      onSignal(isDeprecated ? undefined : outer);
      throw abortError('flotilla/client does not send this request');
    }
    if (!control) return handler.handle(request, options);
    delete request.headers[ATTEMPT];
    if (outer?.aborted || isDeprecated) return send(control, request, options);
    const { abort, url } = control.attempt;
    const forward = () => abort.abort(outer?.reason);
    outer?.addEventListener('abort', forward);
    control.cleanups.push(() => outer?.removeEventListener('abort', forward));
    const abortSignal = abort.signal;
    let hasResponse = false;
    if (request.protocol === 'https:') {
      const ramp = rampFor(url);
      queued.add(abort);
      abort.isQueued = true;
      if (await ramp.acquire(abortSignal)) control.cleanups.push(() => ramp.release(hasResponse));
      abort.isQueued = false;
      queued.delete(abort);
    }
    // The handler rejects an aborted request with the SDK's own error.
    const result = await send(control, request, { ...options, abortSignal });
    hasResponse = true;
    return result;
  };
  return overridden(handler, { handle, destroy });
}

/** The object itself is not changed, since other clients may share it. */
function overridden<Target extends object>(original: Target, methods: Partial<Target>): Target {
  return new Proxy(original, {
    get(target, name) {
      if (Object.hasOwn(methods, name)) return Reflect.get(methods, name);
      const value: unknown = Reflect.get(target, name);
      return typeof value === 'function' ? value.bind(target) : value;
    },
  });
}
