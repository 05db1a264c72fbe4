import { isUnsent } from './unsent.ts';

const THROTTLED = [
  'ThrottlingException',
  'LimitExceededException',
  'ProvisionedThroughputExceededException',
  'RequestLimitExceeded',
];
/** Proxies respond with these to a request that was too slow, and to too many requests. */
const TRANSIENT_STATUSES = [408, 429];

/** There was no response. The request may have taken effect nevertheless. */
export class Unreachable extends Error {
  override readonly name = 'Unreachable';
}

/** An error with which the API has responded. Its name is DynamoDB's. */
export class ApiRefusal extends Error {
  readonly operation: string;
  /** The message of the API alone. */
  readonly reason: string;
  readonly body: Readonly<Record<string, unknown>>;
  readonly isTransient: boolean;
  /** Whether it leaves open what has become of the request. */
  readonly isServerError: boolean;
  /** Whether an earlier attempt of the call has failed, and may have taken effect nevertheless. */
  readonly wasRepeated: boolean;

  constructor(operation: string, status: number, body: unknown, wasRepeated: boolean) {
    const { __type, message, Message } = Object(body) as Record<string, unknown>;
    const name = typeof __type === 'string' ? __type.replace(/^.*#/, '') : `status ${status}`;
    const reason = String(message ?? Message ?? 'this is no response of the DynamoDB API');
    super(`${operation}: ${name}: ${reason}`);
    this.name = name;
    this.operation = operation;
    this.reason = reason;
    this.body = Object(body);
    this.isServerError = status >= 500 || name === 'InternalServerError';
    this.isTransient =
      this.isServerError || THROTTLED.includes(name) || TRANSIENT_STATUSES.includes(status);
    this.wasRepeated = wasRepeated;
  }
}

/** Whether the API has refused a call with one of these errors, whose names are given without `Exception`. */
export function isRefusal(error: unknown, ...types: readonly string[]): boolean {
  return error instanceof ApiRefusal && types.some((type) => error.name === `${type}Exception`);
}

/** For `catch`: these refusals give undefined, and any other error is thrown again. */
export function ignoring(...types: readonly string[]): (error: unknown) => Promise<undefined> {
  return async (error) => (isRefusal(error, ...types) ? undefined : Promise.reject(error));
}

/** Whether the attempt that has failed with this error may have taken effect. */
export function mayHaveRun(error: unknown): boolean {
  if (error instanceof Unreachable) return !isUnsent(error);
  return error instanceof ApiRefusal && error.isServerError;
}

/** Whether the same request may succeed a little later. */
export function isTransient(error: unknown): boolean {
  return error instanceof Unreachable || (error instanceof ApiRefusal && error.isTransient);
}
