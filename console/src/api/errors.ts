/** A request has failed. */
export class ApiError extends Error {
  /** DynamoDB's name of the error, the `outcome` of a command, or `Unreachable` if there was no response. */
  readonly code: string;
  /** The HTTP status, or 0 without a response. */
  readonly status: number;
  readonly body: Readonly<Record<string, unknown>>;

  constructor(code: string, message: string, status = 0, body: Record<string, unknown> = {}) {
    super(message);
    this.code = code;
    this.status = status;
    this.body = body;
  }
}

export function hasCode(error: unknown, ...codes: readonly string[]): error is ApiError {
  return error instanceof ApiError && codes.includes(error.code);
}

/** Whether the same request may succeed a little later. */
export function isTransient(error: unknown): boolean {
  const throttled = ['ThrottlingException', 'ProvisionedThroughputExceededException'];
  const status = error instanceof ApiError ? error.status : 0;
  return status >= 500 || hasCode(error, 'Unreachable', 'RequestLimitExceeded', ...throttled);
}

const TITLES: Readonly<Record<string, string>> = {
  AccessDeniedException: 'Your access key does not allow this',
  Unreachable: 'The node does not respond',
  InternalServerError: 'The cluster could not answer',
  unavailable: 'The cluster could not answer',
  ThrottlingException: 'The cluster is busy',
  ProvisionedThroughputExceededException: 'The table is at its throughput limit',
  ResourceNotFoundException: 'Not found',
  ValidationException: 'The request is not valid',
  ConditionalCheckFailedException: 'The condition is not met',
  refused: 'The cluster refused this',
};

/** An error in words for a person. */
export function explain(error: unknown): { title: string; detail: string } {
  const detail = error instanceof Error ? error.message : String(error);
  const title = error instanceof ApiError ? TITLES[error.code] : undefined;
  return { title: title ?? 'That did not work', detail };
}
