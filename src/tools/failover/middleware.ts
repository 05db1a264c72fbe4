import { isDynamoDbHost } from '../../platform/aws/index.ts';
import { KeyRouter, NodePool, type RouterOptions, type Timers } from '../client/index.ts';
import { Calls } from './call.ts';
import { HedgePolicy } from './hedge-policy.ts';
import { NodeClocks } from './node-clocks.ts';
import { Prober } from './prober.ts';
import { race } from './race.ts';
import {
  abortSignalOf,
  endpointOf,
  type Next,
  type SdkClient,
  type SdkConfig,
  sendAttempt,
  targetOf,
  withAttemptControl,
  withAttemptDates,
} from './sdk.ts';

/** See `PoolOptions`. It is below TCP's shortest retransmission timeout, so that a lost packet is noticed. */
const SLACK_MS = 100;

/** Adds failover to a client. It reaches time only through `timers`, and the network only as the client's request handler does. */
export function addFailover(
  { config, middlewareStack }: SdkClient,
  seeds: readonly URL[],
  timers: Timers,
  options: RouterOptions = {},
): void {
  const { middleware, close } = middlewareFor(config, seeds, timers, options);
  middlewareStack.addRelativeTo(middleware, {
    name: 'flotillaFailoverMiddleware',
    relation: 'before',
    // Newer SDKs keep this name as an alias of their httpSigningMiddleware.
    toMiddleware: 'awsAuthMiddleware',
    override: true,
  });
  config.requestHandler = withAttemptControl(config.requestHandler, timers, close);
  config.signer = withAttemptDates(config.signer);
}

function middlewareFor(
  config: SdkConfig,
  seeds: readonly URL[],
  timers: Timers,
  options: RouterOptions,
): { readonly middleware: (next: Next) => Next; readonly close: () => void } {
  const routingFor = (endpoint: string) => {
    const clocks = new NodeClocks(config, timers);
    const prober = new Prober(config, clocks);
    const { get } = prober;
    const all = [new URL(endpoint), ...seeds];
    const pool = new NodePool({ seeds: all, get, slackMs: SLACK_MS, timers, namesProcesses: true });
    return {
      pool,
      prober,
      hedges: new HedgePolicy(),
      timers,
      clocks,
      router: new KeyRouter(options),
    };
  };
  // The SDK resolves the endpoint for each call.
  const routings = new Map<string, ReturnType<typeof routingFor>>();
  const calls = new Calls();
  // The SDK lets a destroyed client make further calls, so what is known of the cluster stays.
  const close = () => {
    for (const { pool, prober } of routings.values()) {
      pool.close();
      prober.close();
    }
  };
  const middleware =
    (next: Next): Next =>
    (args) => {
      const { request } = args;
      if (isDynamoDbHost(request.hostname)) return next(args);
      const endpoint = endpointOf(request);
      const routing = routings.get(endpoint) ?? routingFor(endpoint);
      routings.set(endpoint, routing);
      const plan = routing.router.plan(targetOf(request), args.input);
      return calls.try(request, (call) => {
        call.affinity = plan.affinity;
        return race(
          routing,
          call,
          (attempt) => sendAttempt(next, args, attempt, routing.clocks, plan),
          () => abortSignalOf(next, args),
        );
      });
    };
  return { middleware, close };
}
