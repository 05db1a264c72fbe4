/**
 * `flotilla/client`: discovery, routing by key, failover and hedged requests for a client of the AWS SDK for JavaScript v3.
 *
 * It is one middleware between the SDK's retries and its signing. All attempts of a call have the same body and invocation id, and numbers
 * from one counter, so that a write takes effect once (S1, S8). A write whose response the cluster may have forgotten is not sent again (FO1).
 * Requests for DynamoDB itself pass unchanged (FO4).
 */
import { checkOptionNames, type OptionNames } from '../../base/options/index.ts';
import { BACKGROUND_TIMERS } from '../client/index.ts';
import { addFailover } from './middleware.ts';
import type { SdkClient } from './sdk.ts';

// The exported types must import nothing, because the build also uses their declarations for `require`.
export interface FailoverOptions {
  /** The URLs of further nodes of the same cluster, in case the client's own endpoint is down when the application starts. That endpoint decides which cluster gets the calls. */
  readonly endpoints?: readonly string[] | undefined;
  /** The zone of the application, as in `--zone`. Reads then prefer the replicas in that zone. */
  readonly zone?: string | undefined;
  /** With `false`, requests go to all nodes in turn, whichever keys they have. */
  readonly routeByKey?: boolean | undefined;
}

const OPTIONS: OptionNames<FailoverOptions> = { endpoints: true, zone: true, routeByKey: true };

/**
 * Makes a `DynamoDBClient` send each request to a node that has its key, and avoid nodes that are down or slow. Returns the same client.
 * Throws a `TypeError` if the client is not of the SDK v3, or an option is unknown or invalid.
 */
export function withFailover<
  Client extends { readonly config: object; readonly middlewareStack: object },
>(client: Client, options: FailoverOptions = {}): Client {
  const { config, middlewareStack }: Partial<SdkClient> = Object(client);
  if (!config?.requestHandler || !middlewareStack)
    throw new TypeError('withFailover needs a client of the AWS SDK for JavaScript v3');
  checkOptionNames('withFailover', options, OPTIONS);
  const { zone, routeByKey } = options;
  if (typeof (zone ?? '') !== 'string') throw new TypeError('zone must be a string');
  if (typeof (routeByKey ?? true) !== 'boolean')
    throw new TypeError('routeByKey must be a boolean');
  addFailover({ config, middlewareStack }, seedsOf(options), BACKGROUND_TIMERS, {
    zone: zone || undefined,
    routeByKey: routeByKey !== false,
  });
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
