// The parts of the AWS SDK for JavaScript v3 that the middleware uses. They are described here, since the SDK is the application's.
import { BACKGROUND_TIMERS } from '../client/index.ts';
import { ConnectionRamp } from './connection-ramp.ts';

/**
 * The SDK has one abort signal for a whole call. The signal of an attempt travels under this key of the headers, which signing copies and
 * ignores.
 */
const ATTEMPT = Symbol('attempt');

export class AttemptAbort extends AbortController {
  /** Whether the attempt still waits for a connection, so that aborting it costs nothing. */
  isQueued = false;
}

interface AttemptControl {
  readonly abort: AttemptAbort;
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
  readonly headers: { [name: string]: string; [ATTEMPT]?: AttemptControl };
}

interface RequestHandler {
  destroy?(): void;
  httpHandlerConfigs?(): Partial<Record<'httpAgent' | 'httpsAgent', { readonly options?: object }>>;
  handle(
    request: SdkRequest,
    options?: { readonly abortSignal?: AbortSignal },
  ): Promise<{ response: { statusCode: number; body: unknown } }>;
}

export interface SdkConfig {
  requestHandler: RequestHandler;
  readonly systemClockOffset?: number;
  signer(): Promise<{
    sign(request: SdkRequest, options: { signingDate: Date }): Promise<SdkRequest>;
  }>;
  streamCollector(body: unknown): Promise<Uint8Array>;
}

export type Next = (args: { readonly request: SdkRequest }) => Promise<unknown>;

export interface SdkClient {
  readonly config: SdkConfig;
  readonly middlewareStack: {
    addRelativeTo(middleware: (next: Next) => Next, options: object): void;
  };
}

export function endpointOf({ protocol, hostname, port, path }: SdkRequest): string {
  return `${protocol}//${hostname}${port ? `:${port}` : ''}${path}`;
}

export function locationOf({ protocol, hostname, port, pathname }: URL) {
  return { protocol, hostname, port: port === '' ? undefined : Number(port), path: pathname };
}

/** Passes on a copy of the request with the same body and invocation id, for another node and with its own attempt number. */
export async function sendAttempt(
  next: Next,
  args: Parameters<Next>[0],
  { url, number, abort }: { url: URL; number: number; abort: AttemptAbort },
): Promise<unknown> {
  const control: AttemptControl = { abort, cleanups: [] };
  const headers = {
    ...args.request.headers,
    host: url.host,
    'amz-sdk-request': `attempt=${number}`,
    [ATTEMPT]: control,
  };
  const request: SdkRequest = Object.create(Object.getPrototypeOf(args.request));
  Object.assign(request, args.request, locationOf(url), { headers });
  try {
    return await next({ ...args, request });
  } finally {
    for (const cleanup of control.cleanups) cleanup();
  }
}

/** Lets single attempts be aborted, and ramps up TLS connections. The handler itself is not changed, since other clients may share it. */
export function withAttemptControl(handler: RequestHandler): RequestHandler {
  const ramps = new Map<string, ConnectionRamp>();
  const queued = new Set<AttemptAbort>();
  const destroy = () => {
    for (const attempt of queued) attempt.abort();
    handler.destroy?.();
  };
  const rampFor = (endpoint: string) => {
    const ramp = ramps.get(endpoint) ?? new ConnectionRamp(BACKGROUND_TIMERS);
    ramps.set(endpoint, ramp);
    return ramp;
  };
  const handle: RequestHandler['handle'] = async (request, options) => {
    const control = request.headers[ATTEMPT];
    delete request.headers[ATTEMPT];
    const outer = options?.abortSignal;
    // The signals of the SDK's deprecated AbortController take no listeners.
    if (!control || (outer && (outer.aborted || !('addEventListener' in outer))))
      return handler.handle(request, options);
    const forward = () => control.abort.abort(outer?.reason);
    outer?.addEventListener('abort', forward);
    control.cleanups.push(() => outer?.removeEventListener('abort', forward));
    const abortSignal = control.abort.signal;
    let hasResponse = false;
    if (request.protocol === 'https:') {
      const ramp = rampFor(endpointOf(request));
      queued.add(control.abort);
      control.abort.isQueued = true;
      if (await ramp.acquire(abortSignal)) control.cleanups.push(() => ramp.release(hasResponse));
      control.abort.isQueued = false;
      queued.delete(control.abort);
    }
    // The handler rejects an aborted request with the SDK's own error.
    const result = await handler.handle(request, { ...options, abortSignal });
    hasResponse = true;
    return result;
  };
  return new Proxy(handler, {
    get(target, name) {
      if (name === 'handle') return handle;
      if (name === 'destroy') return destroy;
      const value: unknown = Reflect.get(target, name);
      return typeof value === 'function' ? value.bind(target) : value;
    },
  });
}
