/**
 * Every error that the API responds with, in one table: the name that SDKs see, the prefix of `__type`, the HTTP status, and whether
 * a client may send the same request again. Source: the DynamoDB API reference, "Error handling with DynamoDB".
 */
interface ErrorEntry {
  readonly prefix: string;
  readonly status: number;
  readonly retryable: boolean;
}

const DYNAMODB = 'com.amazonaws.dynamodb.v20120810#';
const SERVICE = 'com.amazon.coral.service#';
const VALIDATE = 'com.amazon.coral.validate#';

export const ERRORS = {
  AccessDeniedException: { prefix: SERVICE, status: 400, retryable: false },
  BackupInUseException: { prefix: DYNAMODB, status: 400, retryable: false },
  BackupNotFoundException: { prefix: DYNAMODB, status: 400, retryable: false },
  ConditionalCheckFailedException: { prefix: DYNAMODB, status: 400, retryable: false },
  ContinuousBackupsUnavailableException: { prefix: DYNAMODB, status: 400, retryable: false },
  DuplicateItemException: { prefix: DYNAMODB, status: 400, retryable: false },
  ExpiredIteratorException: { prefix: DYNAMODB, status: 400, retryable: false },
  ExpiredTokenException: { prefix: SERVICE, status: 400, retryable: false },
  ExportConflictException: { prefix: DYNAMODB, status: 400, retryable: false },
  ExportNotFoundException: { prefix: DYNAMODB, status: 400, retryable: false },
  GlobalTableNotFoundException: { prefix: DYNAMODB, status: 400, retryable: false },
  IdempotentParameterMismatchException: { prefix: DYNAMODB, status: 400, retryable: false },
  ImportConflictException: { prefix: DYNAMODB, status: 400, retryable: false },
  ImportNotFoundException: { prefix: DYNAMODB, status: 400, retryable: false },
  IncompleteSignatureException: { prefix: SERVICE, status: 400, retryable: false },
  InternalServerError: { prefix: DYNAMODB, status: 500, retryable: true },
  InvalidExportTimeException: { prefix: DYNAMODB, status: 400, retryable: false },
  InvalidRestoreTimeException: { prefix: DYNAMODB, status: 400, retryable: false },
  InvalidSignatureException: { prefix: SERVICE, status: 400, retryable: false },
  LimitExceededException: { prefix: DYNAMODB, status: 400, retryable: false },
  MalformedHttpRequestException: { prefix: SERVICE, status: 400, retryable: false },
  MissingAuthenticationTokenException: { prefix: SERVICE, status: 400, retryable: false },
  PointInTimeRecoveryUnavailableException: { prefix: DYNAMODB, status: 400, retryable: false },
  PolicyNotFoundException: { prefix: DYNAMODB, status: 400, retryable: false },
  ProvisionedThroughputExceededException: { prefix: DYNAMODB, status: 400, retryable: true },
  RequestEntityTooLargeException: { prefix: SERVICE, status: 413, retryable: false },
  RequestTimeoutException: { prefix: SERVICE, status: 408, retryable: true },
  ResourceInUseException: { prefix: DYNAMODB, status: 400, retryable: false },
  ResourceNotFoundException: { prefix: DYNAMODB, status: 400, retryable: false },
  SerializationException: { prefix: SERVICE, status: 400, retryable: false },
  TableAlreadyExistsException: { prefix: DYNAMODB, status: 400, retryable: false },
  TableInUseException: { prefix: DYNAMODB, status: 400, retryable: false },
  TableNotFoundException: { prefix: DYNAMODB, status: 400, retryable: false },
  ThrottlingException: { prefix: DYNAMODB, status: 400, retryable: true },
  TransactionCanceledException: { prefix: DYNAMODB, status: 400, retryable: false },
  TransactionConflictException: { prefix: DYNAMODB, status: 400, retryable: false },
  TransactionInProgressException: { prefix: DYNAMODB, status: 400, retryable: true },
  TrimmedDataAccessException: { prefix: DYNAMODB, status: 400, retryable: false },
  UnknownOperationException: { prefix: SERVICE, status: 400, retryable: false },
  UnrecognizedClientException: { prefix: SERVICE, status: 400, retryable: false },
  ValidationException: { prefix: VALIDATE, status: 400, retryable: false },
} as const satisfies Readonly<Record<string, ErrorEntry>>;

export type ErrorName = keyof typeof ERRORS;

/** V8 records this many stack frames when an error is made. */
const V8_ERROR: ErrorConstructor & { stackTraceLimit?: number | undefined } = Error;

/**
 * An error for the client. An operation can throw it at any depth, and handle.ts turns it into the
 * response. No other exception reaches a client.
 */
export class ApiError extends Error {
  override readonly name: ErrorName;
  /** JSON of the item that made a condition fail, when the request asked for it. */
  readonly item: Uint8Array | undefined;

  constructor(name: ErrorName, message: string, item?: Uint8Array) {
    // The stack is never shown, and clients can cause many errors. Recording it can cost more than
    // the request itself.
    const { stackTraceLimit } = V8_ERROR;
    V8_ERROR.stackTraceLimit = 0;
    super(message);
    V8_ERROR.stackTraceLimit = stackTraceLimit;
    this.name = name;
    this.item = item;
  }
}

export function validationError(message: string): ApiError {
  return new ApiError('ValidationException', message);
}

export const INVALID_VALUE = 'One or more parameter values were invalid: ';

/** A ValidationException with the words that DynamoDB puts before many of its messages. */
export function invalidValue(problem: string): ApiError {
  return validationError(INVALID_VALUE + problem);
}

/** A transaction did nothing. */
export class CancellationError extends ApiError {
  /** The JSON of a reason for each of its actions. */
  readonly reasons: readonly Uint8Array[];

  constructor(message: string, reasons: readonly Uint8Array[]) {
    super('TransactionCanceledException', message);
    this.reasons = reasons;
  }
}

export function serializationError(message: string): ApiError {
  return new ApiError('SerializationException', message);
}

/** For a parameter or an operation that DynamoDB has and Flotilla has not yet. */
export function notBuilt(what: string): ApiError {
  return validationError(`${what} is not supported yet: see docs/compatibility.md`);
}

/** The name of an error within a response: `DuplicateItem`, `ValidationError`. */
export function shortErrorName(name: ErrorName): string {
  const short = name.replace(/Exception$/, '');
  return short === 'Validation' || short === 'Throttling' ? `${short}Error` : short;
}

/** Returns what `step` returns, or the ApiError that it throws. Any other error is a bug, and is thrown on. */
export function orApiError<T>(step: () => T): T | ApiError {
  try {
    return step();
  } catch (error) {
    if (error instanceof ApiError) return error;
    throw error;
  }
}
