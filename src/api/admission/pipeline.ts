import type { Budgets } from '../../base/budgets/index.ts';
import {
  ApiError,
  type ApiRequest,
  type ApiResponse,
  errorResponse,
  withKeyRates,
} from '../dynamodb/index.ts';
import { Admission, type Classifier } from './admission.ts';
import { tableNameIn } from './queue-key.ts';
import type { RequestRecorder } from './request-recorder.ts';
import type { AdmissionCounters, Arrival, EventLoop, Handler } from './types.ts';

/** Responds to a request of the DynamoDB API whose caller is known. */
export type Api = (request: ApiRequest) => Promise<ApiResponse>;

/** The stages that belong to a transport. The server's are the audit log, routes and authentication. The simulator has none. */
export interface TransportStages<Request> extends Classifier<Request> {
  serve(api: Api): Handler<Request>;
}

export interface PipelineOptions<Request> {
  readonly front: TransportStages<Request>;
  readonly api: Api;
  readonly loop: EventLoop;
  readonly counters: AdmissionCounters;
  readonly budgets: Budgets;
  readonly recorder?: RequestRecorder | undefined;
  /** See `AdmissionOptions`. */
  readonly freeBytes?: () => number;
}

/** The connection is closed by then, so that this only frees what the request holds (S9). */
const FENCED = errorResponse(new ApiError('InternalServerError', 'The node was frozen: try again'));

/** Composes the stages of a request, for the server and for the simulator. A request passes them from the last line to the first. */
export function requestPipeline<Request extends Arrival>(
  options: PipelineOptions<Request>,
): Admission<Request> {
  const { front, api, ...rest } = options;
  const withinKeyRates = withKeyRates(api, rest.loop, ({ trace, body }) => {
    if (trace) trace.guessedTable = tableNameIn(body);
  });
  const authenticated = front.serve(withinKeyRates);
  const unlessFenced: Handler<Request> = (request, responder) =>
    request.source.isFenced?.() ? responder.respond(FENCED) : authenticated(request, responder);
  return new Admission(unlessFenced, { classifier: front, ...rest });
}
