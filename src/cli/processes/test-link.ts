import type { ApiResponse } from '../../api/dynamodb/index.ts';
import { NO_TEST, type TestSettings } from '../../base/ports/index.ts';
import type { JobProgress } from '../../cluster/jobs/index.ts';
import type { TestLink } from '../../server/http/index.ts';
import type { Intercepted, Outcome, Serve, TestReport } from '../../server/testing/index.ts';
import { type CallMessage, Calls } from './calls.ts';

/** The calls to a node from the `flotilla dev` process, which has the test controls. */
export interface NodeCalls {
  set(settings: TestSettings): Promise<void>;
  /** Undefined if the node has not started yet. */
  catchUp(since: number): Promise<JobProgress | undefined>;
  /** `trip` names the intercepted request on whose behalf it is served. */
  serve(trip: number, request: Intercepted): Promise<ApiResponse>;
}

/** The calls from a node to the `flotilla dev` process. */
export interface OwnerCalls {
  intercept(trip: number, request: Intercepted): Promise<Outcome>;
  command(command: unknown, requestsMax: number | undefined): Promise<TestReport | string>;
}

/** The link of a node in a process of its own. */
export class RemoteTestLink implements TestLink {
  settings = NO_TEST;
  readonly calls: Calls<NodeCalls, OwnerCalls>;
  readonly #trips = new Map<number, Serve>();
  #lastTrip = 0;

  constructor(
    send: (message: CallMessage) => void,
    catchUp: (since: number) => JobProgress | undefined,
  ) {
    this.calls = new Calls<NodeCalls, OwnerCalls>(send, {
      set: async (settings) => {
        this.settings = settings;
      },
      catchUp: async (since) => catchUp(since),
      serve: (trip, request) => (this.#trips.get(trip) as Serve)(request),
    });
  }

  intercept(request: Intercepted, serve: Serve): Promise<Outcome> {
    const trip = ++this.#lastTrip;
    this.#trips.set(trip, serve);
    return this.calls.call('intercept', trip, request).finally(() => this.#trips.delete(trip));
  }

  command(command: unknown, requestsMax: number | undefined): Promise<TestReport | string> {
    return this.calls.call('command', command, requestsMax);
  }
}
