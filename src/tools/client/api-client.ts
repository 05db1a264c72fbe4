import { Backoff, type Retries } from './backoff.ts';
import { jsonIn } from './exchange.ts';

const STREAM_OPERATIONS = ['ListStreams', 'DescribeStream', 'GetShardIterator', 'GetRecords'];
/** Their responses have no body. */
const WITHOUT_OUTPUT = ['TagResource', 'UntagResource'];
const THROTTLED = [
  'ThrottlingException',
  'LimitExceededException',
  'ProvisionedThroughputExceededException',
  'RequestLimitExceeded',
];
/** Proxies respond with these to a request that was too slow, and to too many requests. */
const TRANSIENT_STATUSES = [408, 429];

/** Sends one request. `target` is its X-Amz-Target, and both texts are JSON. */
export type Send = (
  target: string,
  text: string,
) => Promise<{ readonly status: number; readonly text: string }>;

export interface Transport {
  readonly send: Send;
  /** Closes the connections. */
  close?(): void;
}

/** There was no response. The request may have taken effect nevertheless. */
export class Unreachable extends Error {}

/** An error with which the API has responded. Its name is DynamoDB's. */
export class ApiRefusal extends Error {
  /** The message of the API alone. */
  readonly reason: string;
  readonly isThrottled: boolean;
  readonly isTransient: boolean;
  /** Whether an earlier attempt of the call has failed, and may have taken effect nevertheless. */
  readonly wasRepeated: boolean;

  constructor(operation: string, status: number, body: unknown, wasRepeated: boolean) {
    const { __type, message, Message } = Object(body) as Record<string, unknown>;
    const name = typeof __type === 'string' ? __type.replace(/^.*#/, '') : `status ${status}`;
    const reason = String(message ?? Message ?? 'this is no response of the DynamoDB API');
    super(`${operation}: ${name}: ${reason}`);
    this.name = name;
    this.reason = reason;
    this.isThrottled = THROTTLED.includes(name);
    this.isTransient =
      this.isThrottled ||
      status >= 500 ||
      TRANSIENT_STATUSES.includes(status) ||
      name === 'InternalServerError';
    this.wasRepeated = wasRepeated;
  }
}

/** Whether the API has refused a call with one of these errors, whose names are given without `Exception`. */
export function isRefusal(error: unknown, ...types: readonly string[]): boolean {
  return error instanceof ApiRefusal && types.some((type) => error.name === `${type}Exception`);
}

/** Calls operations of tables and streams on one endpoint. */
export class ApiClient {
  readonly retries: Retries;
  readonly #transport: Transport;

  constructor(transport: Transport, retries: Retries) {
    this.#transport = transport;
    this.retries = retries;
  }

  /**
   * Repeats the call after transient errors, and after those in `alsoAfter`, which are named as for {@link isRefusal}. An input that is a
   * string is taken as JSON.
   */
  async call<Output = Readonly<Record<string, unknown>>>(
    operation: string,
    input: object | string,
    ...alsoAfter: readonly string[]
  ): Promise<Output> {
    const service = STREAM_OPERATIONS.includes(operation) ? 'DynamoDBStreams' : 'DynamoDB';
    const target = `${service}_20120810.${operation}`;
    const body = typeof input === 'string' ? input : JSON.stringify(input);
    const backoff = new Backoff(this.retries);
    for (let wasRepeated = false; ; wasRepeated = true) {
      try {
        const { status, text } = await this.#transport.send(target, body);
        const output = text === '' && WITHOUT_OUTPUT.includes(operation) ? {} : jsonIn(text);
        if (status === 200 && output !== undefined) return output as Output;
        throw new ApiRefusal(operation, status, output, wasRepeated);
      } catch (error) {
        const passes =
          error instanceof Unreachable ||
          (error instanceof ApiRefusal && (error.isTransient || isRefusal(error, ...alsoAfter)));
        if (!passes || !(await backoff.pause())) throw error;
        this.retries.onRetry?.(error);
      }
    }
  }

  close(): void {
    this.#transport.close?.();
  }
}
