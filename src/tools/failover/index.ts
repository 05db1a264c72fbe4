/**
 * `flotilla/client`: discovery, failover and hedged requests for a client of the AWS SDK for JavaScript v3.
 *
 * It is one middleware between the SDK's retries and its signing. All attempts of a call have the same body and invocation id, and numbers
 * from one counter, so that a write takes effect once (S1, S8). Requests for DynamoDB itself pass unchanged.
 */
import { dynamoDbRegionOf } from '../../platform/aws/index.ts';
import { BACKGROUND_TIMERS, NodePool } from '../client/index.ts';
import { operationKind } from './classify.ts';
import { HedgePolicy } from './hedge-policy.ts';
import { Prober } from './prober.ts';
import { type Call, type Routing, race } from './race.ts';
import {
  endpointOf,
  type Next,
  type SdkClient,
  type SdkConfig,
  type SdkRequest,
  sendAttempt,
  withAttemptControl,
} from './sdk.ts';

/** See `PoolOptions`. It is below TCP's shortest retransmission timeout, so that a lost packet is noticed. */
const SLACK_MS = 100;

// The exported types must import nothing, because the build also uses their declarations for `require`.
export interface FailoverOptions {
  /** The URLs of further nodes of the same cluster, in case the client's own endpoint is down when the application starts. */
  readonly endpoints?: readonly string[] | undefined;
}

/**
 * Makes a `DynamoDBClient` spread its requests over the nodes of a cluster, and avoid those that are down or slow. Returns the same client.
 * Throws a `TypeError` if the client is not of the SDK v3, or an endpoint is not an http or https URL.
 */
export function withFailover<
  Client extends { readonly config: object; readonly middlewareStack: object },
>(client: Client, options: FailoverOptions = {}): Client {
  const { config, middlewareStack }: Partial<SdkClient> = Object(client);
  if (!config?.requestHandler || !middlewareStack)
    throw new TypeError('withFailover needs a client of the AWS SDK for JavaScript v3');
  middlewareStack.addRelativeTo(middlewareFor(config, seedsOf(options)), {
    name: 'flotillaFailoverMiddleware',
    relation: 'before',
    // Newer SDKs keep this name as an alias of their httpSigningMiddleware.
    toMiddleware: 'awsAuthMiddleware',
    override: true,
  });
  config.requestHandler = withAttemptControl(config.requestHandler);
  return client;
}

function seedsOf({ endpoints = [] }: FailoverOptions): URL[] {
  if (!Array.isArray(endpoints)) throw new TypeError('endpoints must be an array of URLs');
  return endpoints.map((endpoint: string) => {
    if (/^https?:\/\//.test(endpoint) && URL.canParse(endpoint)) return new URL(endpoint);
    throw new TypeError(
      `an endpoint must be http://HOST:PORT or https://HOST:PORT, not ${endpoint}`,
    );
  });
}

function middlewareFor(config: SdkConfig, seeds: readonly URL[]): (next: Next) => Next {
  // The SDK resolves the endpoint for each call, and passes the same request to each of its retries.
  const routings = new Map<string, Routing | undefined>();
  const calls = new WeakMap<SdkRequest, Call>();
  return (next) => (args) => {
    const { request } = args;
    const endpoint = endpointOf(request);
    if (!routings.has(endpoint)) routings.set(endpoint, routingFor(config, endpoint, seeds));
    const routing = routings.get(endpoint);
    if (!routing) return next(args);
    const call = calls.get(request) ?? callOf(request);
    calls.set(request, call);
    return race(routing, call, (url, number, abort) =>
      sendAttempt(next, args, { url, number, abort }),
    );
  };
}

function callOf({ headers }: SdkRequest): Call {
  const kind = operationKind(headers['x-amz-target'] ?? headers['X-Amz-Target'] ?? '');
  // A custom retry strategy may send no invocation id, without which each copy of a write would count.
  return { kind: kind === 'read' || headers['amz-sdk-invocation-id'] ? kind : 'other', tried: [] };
}

/** Returns undefined for DynamoDB itself. */
function routingFor(
  config: SdkConfig,
  endpoint: string,
  seeds: readonly URL[],
): Routing | undefined {
  if (dynamoDbRegionOf(endpoint) !== undefined) return undefined;
  const timers = BACKGROUND_TIMERS;
  const pool = new NodePool({
    seeds: [new URL(endpoint), ...seeds],
    get: new Prober(config).get,
    slackMs: SLACK_MS,
    timers,
  });
  return { pool, hedges: new HedgePolicy(), timers };
}
