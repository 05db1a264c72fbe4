import type { Api } from '../../admission/index.ts';
import { ApiError, errorResponse } from '../../dynamodb/index.ts';
import { callApi } from '../handlers/api.ts';
import type { HttpReply, HttpRequest } from '../request.ts';
import type { ConsoleService } from '../service.ts';

export function callApiForConsole(
  request: HttpRequest,
  service: ConsoleService,
): HttpReply | Promise<HttpReply> {
  return callApi(request, { ...service, handle: service.site.api ?? service.handle });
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
