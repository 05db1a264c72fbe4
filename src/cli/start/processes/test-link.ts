import type { ApiResponse } from '../../../api/dynamodb/index.ts';
import { NO_TEST, type TestSettings } from '../../../base/ports/index.ts';
import type { Caller } from '../../../base/workers/index.ts';
import type { JobProgress } from '../../../cluster/jobs/index.ts';
import type { TestLink } from '../../../server/http/index.ts';
import type { Intercepted, Outcome, Serve, TestReport } from '../../../server/testing/index.ts';

/** The calls to a node from the `flotilla dev` process, which has the test controls. */
export interface TestCalls {
  set(settings: TestSettings): void;
  /** Undefined if the node has not started yet. */
  catchUp(since: number): JobProgress | undefined;
  /** `trip` names the intercepted request on whose behalf it is served. */
  serve(trip: number, request: Intercepted): Promise<ApiResponse>;
}

/** The calls from a node to the `flotilla dev` process. */
export interface TestOwnerCalls {
  intercept(trip: number, request: Intercepted): Promise<Outcome>;
  command(command: unknown, requestsMax: number | undefined): Promise<TestReport | string>;
}

/** The link of a node in a process of its own. */
export class RemoteTestLink implements TestLink {
  settings = NO_TEST;
  readonly #owner: Caller<TestOwnerCalls>;
  readonly #trips = new Map<number, Serve>();
  #lastTrip = 0;

  constructor(owner: Caller<TestOwnerCalls>) {
    this.#owner = owner;
  }

  serve(trip: number, request: Intercepted): Promise<ApiResponse> {
    return (this.#trips.get(trip) as Serve)(request);
  }

  intercept(request: Intercepted, serve: Serve): Promise<Outcome> {
    const trip = ++this.#lastTrip;
    this.#trips.set(trip, serve);
    return this.#owner.call('intercept', trip, request).finally(() => this.#trips.delete(trip));
  }

  command(command: unknown, requestsMax: number | undefined): Promise<TestReport | string> {
    return this.#owner.call('command', command, requestsMax);
  }
}
