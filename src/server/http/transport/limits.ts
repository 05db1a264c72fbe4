import { budgetsOf } from '../../../base/budgets/index.ts';

export interface HttpLimits {
  /** The size of a body, on the wire and inflated (DynamoDB: 16 MB). */
  readonly bodyBytes: number;
  /** The size of the request line and all headers (DynamoDB: 16 KB). */
  readonly headerBytes: number;
  /** The size of all requests and responses in memory. */
  readonly inFlightBytes: number;
  /**
   * The unanswered requests of one connection, and the bytes of its requests and responses. Beyond either limit the connection is
   * not read until some are answered.
   */
  readonly pipelineRequests: number;
  readonly pipelineBytes: number;
  readonly connections: number;
  /** There is no such limit by default, since all clients behind a load balancer have one address. */
  readonly connectionsPerAddress?: number | undefined;
  readonly headersTimeoutMs: number;
  /** The time until head and body have arrived. */
  readonly requestTimeoutMs: number;
  /** The time that a connection may be without requests. */
  readonly keepAliveTimeoutMs: number;
  /**
   * The time that a connection may stall, for example because the client does not read its
   * response.
   */
  readonly stallTimeoutMs: number;
  /**
   * The stall timeout for clients that do not read, while more than half of `inFlightBytes` is taken and
   * others need the room.
   */
  readonly tightStallTimeoutMs: number;
  /** How long a refused client may keep sending before its connection is dropped. */
  readonly drainTimeoutMs: number;
  /**
   * How long `close` keeps idle connections. A client that uses one meanwhile gets a response with
   * `Connection: close` instead of a reset.
   */
  readonly closeIdleMs: number;
  /** How long `close` waits for responses. */
  readonly closeTimeoutMs: number;
}

export const DEFAULT_LIMITS: HttpLimits = {
  bodyBytes: 16 * 1024 * 1024,
  headerBytes: 16 * 1024,
  inFlightBytes: budgetsOf().requests,
  pipelineRequests: 16,
  pipelineBytes: 1024 * 1024,
  connections: 10_000,
  headersTimeoutMs: 10_000,
  requestTimeoutMs: 60_000,
  keepAliveTimeoutMs: 60_000,
  stallTimeoutMs: 60_000,
  tightStallTimeoutMs: 2_000,
  drainTimeoutMs: 2_000,
  closeIdleMs: 500,
  closeTimeoutMs: 5_000,
};
