import type { Api } from '../../../api/admission/index.ts';
import { ApiError, errorResponse } from '../../../api/dynamodb/index.ts';
import { isLoopback } from '../../../base/addresses/index.ts';
import { callApi } from '../handlers/api.ts';
import type { HttpReply, HttpRequest } from '../request.ts';
import type { ConsoleService } from '../service.ts';

export function callApiForConsole(
  request: HttpRequest,
  service: ConsoleService,
): HttpReply | Promise<HttpReply> {
  return callApi(request, {
    ...service,
    handle: service.site.api ?? service.handle,
    tests: undefined,
  });
}

/** The console's requests of the DynamoDB API leave most connections of that listener to the status and to commands. */
const IN_FLIGHT_MAX = 16;

const NO_DATA = new ApiError(
  'UnknownOperationException',
  'This listener is for administration, and serves tables only if the node runs with --auth or --console-hosts',
);

/**
 * The API as the listener for administration serves it to the console. That listener may be open to a network that must not see the
 * items, such as that of the monitoring. Without keys, the operator therefore has to ask for the console there by naming its hosts.
 */
export function apiForAdministrators(
  api: Api,
  listener: {
    readonly address: string;
    /** The cluster may begin or cease to require keys while the node runs (A12). */
    readonly requiresKeys: () => boolean;
    readonly consoleHosts: readonly string[] | undefined;
  },
): Api {
  const { address, requiresKeys, consoleHosts } = listener;
  const limited = withInFlightMax(api, IN_FLIGHT_MAX);
  if (!hidesItems(address, consoleHosts)) return limited;
  return async (request) => (requiresKeys() ? limited(request) : errorResponse(NO_DATA));
}

/** Whether a listener for administration shows items only to callers with keys. */
export function hidesItems(address: string, consoleHosts: readonly string[] = []): boolean {
  return !isLoopback(address) && consoleHosts.length === 0;
}

/** Refuses requests while `max` are in flight. Each holds a connection, and the listener for administration has few. */
export function withInFlightMax(api: Api, max: number): Api {
  const message = `This node serves at most ${max} requests of consoles at a time: try again`;
  let inFlight = 0;
  return async (request) => {
    if (inFlight >= max) return errorResponse(new ApiError('ThrottlingException', message));
    inFlight++;
    try {
      return await api(request);
    } finally {
      inFlight--;
    }
  };
}
