import {
  type Api,
  type Arrival,
  isThrottling,
  RequestRecorder,
  requestPipeline,
  type TransportStages,
} from '../api/admission/index.ts';
import { type ApiRequest, type ApiResponse, mayBeRetry } from '../api/dynamodb/index.ts';
import type { Budgets } from '../base/budgets/index.ts';
import type { Monitor } from '../base/monitor/index.ts';
import type { Clock } from '../base/ports/index.ts';

/** A request whose sender learns when it begins. */
export interface WatchedRequest extends ApiRequest {
  readonly onAdmitted?: () => void;
  /** Whether a throttling error is held, as the server's transports do. */
  readonly isPaced?: boolean;
}

/** A request on a connection of its own. */
interface SimRequest extends Arrival {
  readonly request: WatchedRequest;
  readonly reject: (error: unknown) => void;
}

const FRONT: TransportStages<SimRequest> = {
  isOfApi: () => true,
  targetOf: ({ request }) => request.target,
  mayBeRetry: ({ request }) => mayBeRetry(request),
  serve:
    (api) =>
    ({ request, reject, onBackoff, trace }, responder) => {
      request.onAdmitted?.();
      api({ ...request, onBackoff, trace }).then((response) => responder.respond(response), reject);
    },
};

/** Puts the server's admission in front of an API. */
export function admitted(
  api: Api,
  clock: Clock,
  budgets: Budgets,
  monitor?: Pick<Monitor, 'admissionRefusals' | 'requests'>,
): Api {
  const counters = { connections: 0, overloadRefusals: 0 };
  if (monitor) monitor.admissionRefusals = () => counters.overloadRefusals;
  let count = 0;
  const admission = requestPipeline({
    recorder: monitor && new RequestRecorder(monitor.requests, clock, () => `${++count}`),
    front: FRONT,
    api,
    loop: {
      monotonic: () => clock.monotonic(),
      wall: () => clock.wall(),
      endOfTurn: (callback) => clock.endOfTurn(callback),
      after: (delayMs, callback) => void clock.after(delayMs, callback),
    },
    counters,
    budgets,
  });
  return (request: WatchedRequest) =>
    new Promise((resolve, reject) => {
      const arrival = {
        request,
        body: request.body,
        source: request.source ?? {},
        caller: request.caller,
        reject,
        keepBody() {},
      };
      const since = clock.monotonic();
      admission.handle(arrival, {
        respond(response) {
          const send = () => resolve(response as ApiResponse);
          if (request.isPaced && isThrottling(response)) admission.throttleDelay.pace(send, since);
          else send();
        },
      });
    });
}
