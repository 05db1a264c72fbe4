import { attemptHeader } from './attempt-header.ts';
import { Backoff, type Host, type Retries } from './backoff.ts';
import { ApiRefusal, isRefusal, isTransient, mayHaveRun } from './errors.ts';
import {
  AGE_MS_MAX,
  elapsedMs,
  isRead,
  type Moment,
  momentOf,
  OutcomeUnknownError,
} from './write-age.ts';

const STREAM_OPERATIONS = ['ListStreams', 'DescribeStream', 'GetShardIterator', 'GetRecords'];
/** The suffix after `LastEvaluated` and `ExclusiveStart` in the names of the members that lead to the next page. */
const CURSORS = {
  Query: 'Key',
  Scan: 'Key',
  ListTables: 'TableName',
  ListStreams: 'StreamArn',
  DescribeStream: 'ShardId',
};
/** Their responses have no body. */
const WITHOUT_OUTPUT = ['TagResource', 'UntagResource'];

/**
 * Sends one request. `target` is its X-Amz-Target, and both texts are JSON. A write takes effect once for each invocation id (S1).
 * `undecided` is when the first attempt was sent that has failed, and may have changed something nevertheless.
 */
export type Send = (
  target: string,
  text: string,
  invocationId?: string,
  attempt?: number,
  undecided?: Moment,
) => Promise<{ readonly status: number; readonly text: string }>;

export interface Transport {
  readonly send: Send;
  /** Closes the connections. */
  close?(): void;
}

/** Calls operations of tables and streams on one endpoint. */
export class ApiClient {
  readonly retries: Retries;
  readonly #transport: Transport;
  readonly #host: Host;

  constructor(transport: Transport, retries: Retries, host: Host) {
    this.#host = host;
    this.#transport = transport;
    this.retries = retries;
  }

  /**
   * Repeats the call after transient errors, and after those in `alsoAfter`, which are named as for {@link isRefusal}. All attempts have
   * one invocation id, so that a write whose response was lost does not undo a newer one. When the cluster may have forgotten that id, the
   * call fails with {@link OutcomeUnknownError} (FO1). An input that is a string is taken as JSON.
   */
  async call<Output = Readonly<Record<string, unknown>>>(
    operation: string,
    input: object | string,
    ...alsoAfter: readonly string[]
  ): Promise<Output> {
    const service = STREAM_OPERATIONS.includes(operation) ? 'DynamoDBStreams' : 'DynamoDB';
    const target = `${service}_20120810.${operation}`;
    const body = typeof input === 'string' ? input : JSON.stringify(input);
    const backoff = this.backoff();
    const invocationId = this.#host.newId();
    let undecided: Moment | undefined;
    for (let attempt = 1; ; attempt++) {
      const sent = momentOf(this.#host);
      const ageMs = undecided ? elapsedMs(undecided, sent) : 0;
      if (ageMs > AGE_MS_MAX.retry) throw new OutcomeUnknownError(ageMs);
      try {
        const { status, text } = await this.#transport.send(
          target,
          body,
          invocationId,
          attempt,
          undecided,
        );
        const output = text === '' && WITHOUT_OUTPUT.includes(operation) ? {} : tryParseJson(text);
        if (status === 200 && output !== undefined) return output as Output;
        throw new ApiRefusal(operation, status, output, attempt > 1);
      } catch (error) {
        if (mayHaveRun(error) && !isRead(target, body)) undecided ??= sent;
        const passes = isTransient(error) || isRefusal(error, ...alsoAfter);
        if (!passes || !(await backoff.pause())) throw error;
        this.retries.onRetry?.(error as Error);
      }
    }
  }

  /** Yields the outputs of an operation up to its last page. */
  async *pages<Page>(operation: keyof typeof CURSORS, input: object): AsyncGenerator<Page> {
    const cursor = CURSORS[operation];
    let last: unknown;
    do {
      const output = await this.call(operation, { ...input, [`ExclusiveStart${cursor}`]: last });
      // Only DescribeStream wraps its page.
      const page = Object(output['StreamDescription'] ?? output);
      yield page as Page;
      last = page[`LastEvaluated${cursor}`];
    } while (last);
  }

  async tableNames(): Promise<string[]> {
    const names: string[] = [];
    for await (const page of this.pages<{ TableNames: string[] }>('ListTables', {}))
      names.push(...page.TableNames);
    return names;
  }

  /** A client on the same connections that repeats no call. */
  once(): ApiClient {
    return new ApiClient(this.#transport, { ...this.retries, attemptsMax: 1 }, this.#host);
  }

  /** A client on the same connections that also tells `watch` of each error after which it repeats a call. */
  watched(watch: (error: Error) => void): ApiClient {
    const onRetry = (error: Error) => {
      watch(error);
      this.retries.onRetry?.(error);
    };
    return new ApiClient(this.#transport, { ...this.retries, onRetry }, this.#host);
  }

  /** The pauses for something that takes several calls. */
  backoff(): Backoff {
    return new Backoff(this.retries, this.#host);
  }

  close(): void {
    this.#transport.close?.();
  }
}

/**
 * The headers of a request over HTTP. No attempt is marked as the first one, since the node would mistake that for a new write: it may
 * arrive after the second one, and a browser sends a POST again by itself if a connection breaks. Retries are numbered (S8).
 */
export function apiHeaders(
  target: string,
  invocationId?: string,
  attempt = 1,
  cluster?: string,
  expires?: number,
): Record<string, string> {
  const id = invocationId === undefined ? {} : { 'amz-sdk-invocation-id': invocationId };
  const number = attempt > 1 ? attempt : undefined;
  const text = attemptHeader(number, expires, { cluster });
  const retry = text !== '' && { 'amz-sdk-request': text };
  return { 'content-type': 'application/x-amz-json-1.0', 'x-amz-target': target, ...id, ...retry };
}

/** The value of a text in JSON; undefined if it is none. */
export function tryParseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** The user agent of triggers. They represent Lambda's own readers, so that the faults and recordings of tests leave them out. */
export const TRIGGER_AGENT = 'flotilla-trigger';
/**
 * A tool that signs for `local`, as every cluster allows, names the region of its tables in this header, for `--separate-keys`. The value
 * is URL-encoded. `local` means the region in which the key has tables.
 */
export const REGION_HEADER = 'x-flotilla-region';
